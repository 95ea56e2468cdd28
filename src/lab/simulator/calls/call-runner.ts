// Executes generated calls. Commands are proposed, and the model oracle checks their outcomes. Queries are checked in
// queries.ts.

import { NO_SUCH_USER, type Principal } from "../../../db/auth/index.ts";
import type { Lease } from "../../../db/mvcc/index.ts";
import { checkTxn, type LeaseId } from "../../../db/mvcc/index.ts";
import type { LeaseTtl, MemberCommand } from "../../../db/replica/index.ts";
import type { LogIndex } from "../../../raft/index.ts";
import type { MemberIncarnation, SimulatedMember } from "../database/member.ts";
import type { CallPorts, DatabaseObserver } from "../database/observer.ts";
import { violated } from "../invariants/ground-truth.ts";
import { ordinarySeconds } from "../invariants/lease-deadlines.ts";
import { requireAnswer } from "../invariants/model-difference.ts";
import type { ModelLog, ReplayedEntry } from "../model/model-log.ts";
import { conflictIn, deletesOwnPut } from "../model/txn-conflicts.ts";
import { electionMs } from "../settings.ts";
import { type CalledCommand, type CallRequest, callOf, type MemberCall, type Query } from "./call.ts";
import { type CallSituation, situationsOf, situationsOfRefusal } from "./call-coverage.ts";
import { QUERIES } from "./draw-calls.ts";
import { type Asked, Queries } from "./queries.ts";

type LeaseQuery = Extract<Query, { readonly id: LeaseId }>;

export class CallRunner {
  readonly #log: ModelLog;
  readonly #ports: CallPorts & { readonly observer: DatabaseObserver };
  readonly #queries: Queries;
  /** Whether any call was made. If not, committed commands do not count towards call coverage. */
  #isUsed = false;

  constructor(log: ModelLog, ports: CallPorts & { readonly observer: DatabaseObserver }) {
    this.#log = log;
    this.#ports = ports;
    this.#queries = new Queries(log);
  }

  make(member: SimulatedMember, request: CallRequest): void {
    this.#isUsed = true;
    const call = callOf(request.call);
    if (member.running === undefined || !this.#isHarmless(call, member.running)) return;
    const floor = this.#log.lastIndex;
    member.turn((running) => {
      const asked = { member, running, by: principalAt(running, request.by) };
      if (!isQuery(call)) this.#propose(call, asked);
      else if ("id" in call) this.#askLeader(call, asked, floor);
      else if (call.isSerializable === true) this.#serve(call, asked);
      else this.#afterReadIndex(asked, floor, () => this.#serve(call, asked));
    });
  }

  committed({ command, result }: ReplayedEntry): void {
    if (!this.#isUsed || command === undefined) return;
    this.#count(
      result !== undefined && "refused" in result ? situationsOfRefusal(result.refused) : situationsOf(command),
    );
  }

  /** Returns false for calls that must be skipped because the other checkers cannot handle them. */
  #isHarmless(call: MemberCall, running: MemberIncarnation): boolean {
    const { ledger, members, mayChange } = this.#ports;
    switch (call.type) {
      case "compact":
        // The ledger must read every revision before it is compacted.
        ledger.take(running.replica.watchable.store);
        return call.revision <= ledger.next;
      case "member-add":
      case "member-promote":
      case "member-remove": {
        const machine = members.find(({ memberId }) => memberId === call.id);
        return machine === undefined
          ? call.type !== "member-add"
          : mayChange({ kind: call.type, id: machine.id }, running);
      }
      case "txn": {
        const conflict = conflictIn(call.request);
        const expected = conflict === "refused" ? { refused: "duplicate-key" } : undefined;
        if (conflict !== "tolerated") requireAnswer("txn validation", checkTxn(call.request), expected);
        // Compaction drops a put that is deleted in the same revision, which the ledger would report as a lost event.
        if (conflict === "tolerated" && deletesOwnPut(call.request)) return false;
        return checkTxn(call.request) === undefined;
      }
      default:
        return true;
    }
  }

  #propose(call: CalledCommand, { member, running, by }: Asked): void {
    const { replica } = running;
    const command: MemberCommand = { ...call, by };
    // Older cluster versions have no principals.
    const expected = {
      by: replica.clusterVersion < 3 ? undefined : by,
      ...grantedTtl(call, electionMs(this.#ports.world.settings)),
    };
    const proposed = replica.propose(command, member.clock);
    if ("refused" in proposed) return;
    member.awaitOutcome(running, proposed.id, (outcome) => {
      const logged = outcome.type === "applied" ? this.#log.at(outcome.index).command : undefined;
      if (logged?.type !== call.type) return;
      requireAnswer(`${member.id}, the ${call.type} in the log`, { by: logged.by, ...grantedTtl(logged, 0) }, expected);
    });
  }

  #afterReadIndex({ member, running }: Asked, floor: LogIndex, serve: () => void): void {
    const { replica, waiting } = running;
    const id = replica.readIndex(member.clock);
    if (id === undefined) return;
    const served = () => {
      const index = replica.appliedIndex;
      if (index < floor)
        violated("L5 fresh reads", `${member.id} served a read at index ${index}, but ${floor} was already committed`);
      serve();
    };
    waiting.reads.set(id, [...(waiting.reads.get(id) ?? []), served]);
  }

  #serve(query: Exclude<Query, LeaseQuery>, asked: Asked): void {
    if (this.#queries.serve(query, asked)) this.#count(situationsOf(query));
  }

  #askLeader(query: LeaseQuery, { member, running }: Asked, floor: LogIndex): void {
    const { replica, waiting } = running;
    const { observer, leases, world } = this.#ports;
    const { type, id } = query;
    const isRenewal = type === "lease-keep-alive";
    const request = isRenewal ? replica.leaseKeepAlive(id, member.clock) : replica.leaseTimeToLive(id, member.clock);
    if (request === undefined) return;
    if (isRenewal) observer.askedToRenew(member, request, id);
    const promisedUntil = leases.until(Number(id));
    waiting.leases.set(request, ({ time }) => {
      // The response is rounded down to seconds.
      const endsBy = world.queue.now + (time === undefined ? 0 : 1000 * (time.remainingSeconds + 1));
      if (endsBy < Math.min(promisedUntil, leases.until(Number(id)))) {
        violated("no lease ends early", `${member.id} reports a shorter TTL for lease ${id} than was acknowledged`);
      }
      // A leader that was just replaced may still renew a lease that its successor has revoked.
      if (time !== undefined) this.#requireGranted(query, time, isRenewal ? 0 : floor);
      this.#count(situationsOf(query));
    });
  }

  /**
   * Checks that the lease existed with the reported TTL at some index from `floor` on, and that its remaining time does
   * not exceed that TTL plus the extension after a leader change.
   */
  #requireGranted({ type, id }: LeaseQuery, time: LeaseTtl, floor: LogIndex): void {
    const { grantedSeconds, remainingSeconds } = time;
    const secondsOf = ({ ttlSeconds, deadlineMs }: Lease) =>
      deadlineMs === undefined ? ordinarySeconds(ttlSeconds, electionMs(this.#ports.world.settings)) : ttlSeconds;
    const isIt = (index: LogIndex) =>
      this.#log.at(index).state.leases.some((lease) => lease.id === id && secondsOf(lease) === grantedSeconds);
    let index = this.#log.lastIndex;
    while (index >= floor && !isIt(index)) index--;
    const secondsMax = grantedSeconds + electionMs(this.#ports.world.settings) / 1000;
    const secondsMin = type === "lease-keep-alive" ? grantedSeconds : 0;
    if (time.id === id && index >= floor && secondsMin <= remainingSeconds && remainingSeconds <= secondsMax) return;
    violated(
      "answers match the model",
      `${type} of ${id}: lease ${time.id} never had ${remainingSeconds} s left of a ${grantedSeconds} s TTL`,
    );
  }

  #count(situations: readonly CallSituation[]): void {
    for (const situation of situations) this.#ports.world.coverage.note(situation);
  }
}

function isQuery(call: MemberCall): call is Query {
  return call.type in QUERIES;
}

function principalAt({ replica }: MemberIncarnation, by: CallRequest["by"]): Principal | undefined {
  if (typeof by !== "object") return by;
  return { name: by.name, since: by.since ?? replica.auth.user(by.name)?.since ?? NO_SUCH_USER };
}

/** Returns the effective TTL of a lease grant, or an empty object for any other command. */
function grantedTtl(command: MemberCommand, electionTimeoutMs: number): { readonly ttlSeconds?: number } {
  if (command.type !== "lease-grant") return {};
  return { ttlSeconds: ordinarySeconds(command.ttlSeconds, electionTimeoutMs) };
}
