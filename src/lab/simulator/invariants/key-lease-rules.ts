// Checks the expiry of keys with a TTL. The model checks an entry's effect given its timestamp, and these rules check
// the timestamp itself.
//
// - Not early: at least the TTL passes between the put and the expiry of its lease, measured by the fastest clock.
//   That bound is loose for a slower leader, so each timestamp must also follow the leader's own clock when proposed.
// - Not late: a leader proposes the expiry at its first tick after the deadline, and cluster time advances at the rate
//   of the leader's clock. A leader change can lose as much time as a message was delayed, so that is not bounded.
import type { LeaseId } from "../../../db/mvcc/index.ts";
import { decodeProposal, limitsOf } from "../../../db/replica/index.ts";
import type { LogIndex, Term } from "../../../raft/index.ts";
import type { SimulatedMember } from "../database/member.ts";
import type { ModelLog } from "../model/model-log.ts";
import type { RunSettings } from "../settings.ts";
import { violated } from "./ground-truth.ts";

/** The times in entries are rounded down to whole ms. */
const ROUNDING_MS = 1.001;

/** The record of one leader's proposals in one term. */
interface LeaderTerm {
  /** The true (undrifted) time at which each entry was proposed. */
  readonly proposedAt: Map<LogIndex, number>;
  readonly orphanLeaseMs: number;
  /** Cluster time minus the leader's clock, taken from the leader's first timestamped entry. */
  offsetMs?: number;
  /** The leader's clock at its last `lease-expire` proposal, and the index of the last such entry. */
  expiredAt?: number;
  expiryIndex: LogIndex;
}

export class KeyLeaseRules {
  readonly #log: ModelLog;
  readonly #clocks: RunSettings["clocks"];
  readonly #speedMax: number;
  readonly #tenures = new Map<Term, LeaderTerm>();
  /** For each key lease, the true times of the put that set its deadline and of the entry that detached its key. */
  #leases = new Map<LeaseId, { readonly deadlineMs: number; readonly putAt: number; orphanedAt?: number }>();

  constructor(log: ModelLog, { clocks }: RunSettings) {
    this.#log = log;
    this.#clocks = clocks;
    this.#speedMax = Math.max(1, ...Object.values(clocks).map(({ speed }) => speed));
  }

  /** Records a proposal, and checks its timestamp. Throws RuleBroken. */
  proposed({ id, running, clock, limits }: SimulatedMember, bytes: Uint8Array, index: LogIndex | undefined): void {
    if (running?.node.role !== "leader") return;
    const { term } = running.node;
    const tenure: LeaderTerm = this.#tenures.get(term) ?? {
      proposedAt: new Map(),
      orphanLeaseMs: limitsOf({ limits }).orphanLeaseMs,
      expiryIndex: 0,
    };
    this.#tenures.set(term, tenure);
    const { offsetMs = 0, speed = 1 } = this.#clocks[id] ?? {};
    if (index !== undefined) tenure.proposedAt.set(index, (clock - offsetMs) / speed);
    const command = decodeProposal(bytes);
    if (command === undefined || !("timeMs" in command)) return;
    tenure.offsetMs ??= command.timeMs - clock;
    const aheadMs = command.timeMs - clock - tenure.offsetMs;
    if (Math.abs(aheadMs) > ROUNDING_MS) {
      violated(
        "cluster time follows the leader's clock",
        `${id} proposes a ${command.type} whose time is ${Math.round(aheadMs)} ms ahead of its clock in term ${term}`,
      );
    }
    if (command.type !== "lease-expire") return;
    tenure.expiredAt = clock;
    tenure.expiryIndex = index ?? tenure.expiryIndex;
  }

  /** Checks that an entry, which the model has already replayed, expires no lease early. Throws RuleBroken. */
  committed(index: LogIndex): void {
    const { term, command, state } = this.#log.at(index);
    const tenure = this.#tenures.get(term);
    const now = tenure?.proposedAt.get(index);
    if (tenure === undefined || now === undefined) return;
    const before = this.#leases;
    this.#leases = new Map();
    for (const { id, deadlineMs } of state.leases) {
      if (deadlineMs === undefined) continue;
      const known = before.get(id);
      const lease = known?.deadlineMs === deadlineMs ? known : { deadlineMs, putAt: now };
      if (this.#log.history.keysOf(id, state.revision).length === 0) lease.orphanedAt ??= now;
      this.#leases.set(id, lease);
    }
    if (command?.type !== "lease-expire") return;
    for (const { id, ttlSeconds } of this.#log.at(index - 1).state.leases) {
      const ended = this.#leases.has(id) ? undefined : before.get(id);
      if (ended === undefined) continue;
      const { putAt, orphanedAt = Number.POSITIVE_INFINITY } = ended;
      const remainingMs = (ms: number, since: number) => ms - (now - since) * this.#speedMax;
      const leftMs = Math.min(remainingMs(1000 * ttlSeconds, putAt), remainingMs(tenure.orphanLeaseMs, orphanedAt));
      if (leftMs > ROUNDING_MS)
        violated("no lease ends early", `entry ${index} expires key lease ${id} ${Math.floor(leftMs)} ms too early`);
    }
  }

  /** Checks after a tick that the leader has proposed all expiries that are due. Throws RuleBroken. */
  ticked({ running, clock }: SimulatedMember): void {
    const tenure = running?.node.role === "leader" ? this.#tenures.get(running.node.term) : undefined;
    if (running === undefined || tenure?.offsetMs === undefined || tenure.expiredAt === clock) return;
    const { appliedIndex, watchable } = running.replica;
    const { state, cluster } = this.#log.at(appliedIndex);
    if (tenure.expiryIndex > appliedIndex || watchable.store.phase === "applying") return;
    if (cluster.alarms.some(({ type }) => type === "corrupt")) return;
    for (const { id, deadlineMs = Number.POSITIVE_INFINITY } of state.leases) {
      const lateMs = clock + tenure.offsetMs - deadlineMs;
      if (lateMs > ROUNDING_MS)
        violated(
          "no lease ends late",
          `the leader has not proposed to expire key lease ${id}, due ${Math.ceil(lateMs)} ms ago`,
        );
    }
  }
}
