// The whole database as a system under test: its members, watchers, lease holders and invariants.
import { assert, encodeText, Prng } from "../../../base/index.ts";
import {
  decodeProposal,
  type Effects,
  type MemberAttributes,
  NEWEST_VERSION,
  type ProposalOutcome,
  proposalIdOf,
} from "../../../db/replica/index.ts";
import { type Entry, membershipOf } from "../../../raft/index.ts";
import type { TraceEntry } from "../../trace/index.ts";
import type { CallRequest } from "../calls/call.ts";
import { type ClientRequest, operationIdOf } from "../clients/client-messages.ts";
import type { ClientHistory } from "../clients/history.ts";
import { SimulatedWatcher } from "../clients/watcher.ts";
import type { Action, MemberRequest } from "../faults/decisions.ts";
import { noteCommand } from "../invariants/client-rules.ts";
import { violated } from "../invariants/ground-truth.ts";
import { LeasePromises } from "../invariants/lease-rules.ts";
import { Ledger, requireLeasesOfKeys } from "../invariants/ledger.ts";
import { Permissions } from "../invariants/permission-rules.ts";
import { answersAgree, hashesAreEqual, runningMembers, storesAreEqual } from "../invariants/store-rules.ts";
import type { Environment, MachineIdentity, SimulatedMachine } from "../machine/machine.ts";
import { belongsTo, isQuorumOf } from "../quorums.ts";
import type { DatabaseSettings } from "../settings.ts";
import type { ChaosPorts, QuiescingWorld, StoreContents, System, SystemFaults } from "../system.ts";
import { attributesOf, commandOf, describeCommand, GUARDED_KEY, ROLE, USERS } from "./commands.ts";
import { memberContents } from "./contents.ts";
import { DatabaseChaos } from "./database-chaos.ts";
import { type MemberIncarnation, type MemberListener, SimulatedMember } from "./member.ts";
import { MemberService, proposalName } from "./member-service.ts";
import type { Calls, DatabaseObserver } from "./observer.ts";
import { quiesce } from "./quiesce.ts";

/** The intervals at which watchers poll, and at which leases are checked. */
const WATCH_EVERY_MS = 60;
const LOOK_EVERY_MS = 200;
/** A member retries publishing its attributes at this interval. */
const PUBLISH_EVERY_MS = 500;
const CAUGHT_UP_WITHIN_MS = 60_000;
/** A member whose version is too old restarts after this time. */
const OUTDATED_MS = 3000;
/** The downtime of an upgrade. */
const UPGRADE_MS = 100;

export class DatabaseSystem implements System, MemberListener {
  readonly members: SimulatedMember[] = [];
  readonly changing = { joining: new Set<string>(), leaving: new Set<string>() };
  readonly watchers: readonly SimulatedWatcher[];
  readonly ledger = new Ledger();
  readonly #world: Environment;
  readonly #settings: DatabaseSettings;
  readonly #observer: DatabaseObserver | undefined;
  readonly #calls: Calls | undefined;
  readonly #service: MemberService;
  readonly #leases: LeasePromises;
  readonly #permissions = new Permissions();
  /** The revision at which a lease acquired a lock, by "lock/lease". */
  readonly #lockRevisions = new Map<string, number>();
  /** When authentication was known to be on. */
  #usersSince: number | undefined;
  /** A separate generator, so that checks don't change the run. */
  readonly #looks: Prng;
  readonly firstMembers: readonly MemberAttributes[];

  constructor(world: Environment, settings: DatabaseSettings, observer?: DatabaseObserver) {
    this.#world = world;
    this.#settings = settings;
    this.#observer = observer;
    this.#service = new MemberService(world, observer);
    this.#leases = new LeasePromises({
      clockDriftMax: world.settings.raft.clockDriftMax ?? 0,
      coverage: world.coverage,
    });
    this.#looks = new Prng(`${world.seed}/looks`);
    this.firstMembers = world.settings.voters.map(attributesOf);
    const { ledger, members } = this;
    this.#calls = observer?.calls({
      world,
      members,
      ledger,
      leases: this.#leases,
      mayChange: (request, { node }) => {
        this.#noteChange(request);
        return request.kind !== "member-remove" || this.#canSpare(request.id, node);
      },
    });
    const { coverage } = world;
    const learnt = world.learnt.bind(world);
    this.watchers = Array.from(
      { length: settings.watchers },
      (_, number) => new SimulatedWatcher(number, { ledger, coverage, learnt }),
    );
  }

  machineAt(place: MachineIdentity): SimulatedMember {
    const isFirst = this.#world.settings.voters.includes(place.id);
    const past = isFirst ? { firstMembers: this.firstMembers } : { firstMembers: [], membership: membershipOf([]) };
    const setup = { ...place, ...past, settings: this.#settings, observer: this.#observer };
    const member = new SimulatedMember(this.#world, setup, this);
    this.members.push(member);
    return member;
  }

  begin(): void {
    this.#every(WATCH_EVERY_MS, () => this.#watch());
    this.#every(LOOK_EVERY_MS, () => {
      this.#leases.requireKept(runningMembers(this.members), this.#world.queue.now);
      this.#install();
      this.#disarm();
    });
    this.#every(PUBLISH_EVERY_MS, () => this.#publish());
  }

  committed(entry: Entry): void {
    this.#observer?.committed(entry);
    if (entry.type !== "command") return;
    const { index } = entry;
    const id = proposalIdOf(entry.command);
    const asked = id && this.#service.requestOf(proposalName(id));
    if (asked === undefined) return;
    const { client, seq } = asked;
    if (noteCommand(this.#world.operationTable, asked, index)) {
      violated("L4 exactly once", `operation ${seq} of client ${client + 1} is committed again at ${index}`);
    }
    this.#world.operationTable.of(client, seq).result = "ok";
  }

  sweep({ isWhole = false } = {}): void {
    const running = runningMembers(this.members);
    storesAreEqual(running, { isWhole });
    for (const { running: process } of running) {
      const { store } = process.replica.watchable;
      this.ledger.take(store, { isWhole });
      this.ledger.requireReads(store, this.#looks);
      requireLeasesOfKeys(store);
    }
    this.#observer?.sweep(running, this.ledger);
  }

  commandText(bytes: Uint8Array): Pick<TraceEntry, "text" | "key" | "operation"> {
    const command = decodeProposal(bytes);
    const id = proposalIdOf(bytes);
    const asked = id && this.#service.requestOf(proposalName(id));
    const text = command === undefined ? "unknown" : describeCommand(command);
    return { text, ...(asked && { key: `k${asked.request.key}`, operation: operationIdOf(asked) }) };
  }

  contentsOf({ number }: SimulatedMachine, before: StoreContents | undefined): StoreContents | undefined {
    const running = this.members[number]?.running;
    return running && memberContents(running.replica, before);
  }

  perform(action: Action): void {
    switch (action.type) {
      case "request":
        if (action.request.kind === "call") this.#call(this.#memberOf(action.node), action.request);
        else this.#ask(this.#memberOf(action.node), action.request);
        break;
      case "watch": {
        const member = this.#memberOf(action.node);
        if (member !== undefined) this.watchers[Number(action.watcher.slice(1)) - 1]?.open(member);
        break;
      }
      case "upgrade":
        this.#upgrade(this.#memberOf(action.node));
        break;
      default:
        break;
    }
  }

  chaos(ports: ChaosPorts): SystemFaults {
    const faults = new DatabaseChaos(this, ports).faults();
    return { ...faults, atRates: { ...faults.atRates, ...this.#calls?.chaos(ports) } };
  }

  end(world: QuiescingWorld, history: ClientHistory): void {
    quiesce(world, this.members, this.#world.seed);
    const revisions = runningMembers(this.members).map(({ running }) => running.replica.watchable.store.revision);
    const newest = Math.max(...revisions);
    if (!world.run(CAUGHT_UP_WITHIN_MS, () => this.watchers.every((watcher) => watcher.hasSeen(newest)))) {
      violated("a watcher sees everything, once and in order", `not all have seen revision ${newest}`);
    }
    this.sweep({ isWhole: true });
    hashesAreEqual(runningMembers(this.members));
    answersAgree(this.ledger, history);
    for (const watcher of this.watchers) watcher.judge();
  }

  // ---- MemberListener

  asked(member: SimulatedMember, request: ClientRequest): void {
    this.#service.receive(member, request);
  }

  delivered(member: SimulatedMember, { replica }: MemberIncarnation, effects: Effects): void {
    const { coverage } = this.#world;
    if (effects.storeReplaced) coverage.note("store taken over from the leader");
    if (replica.watchable.store.isApplying) coverage.note("command carried out in several turns");
    if (effects.removed) member.retire();
    else if (replica.clusterVersion > member.version) {
      // An old version exits at commands that it doesn't know.
      member.crash("meets a newer version", { downMs: OUTDATED_MS, damage: undefined, processOnly: true });
    }
  }

  /** Starts added members, even if the outcome of the request is unknown: the others may need their votes. */
  #install(): void {
    for (const member of this.members) {
      if (member.isInvited || member.retired) continue;
      if (!this.members.some(({ running }) => running && belongsTo(running.node.membership, member.id))) continue;
      member.isInvited = true;
      this.#world.queue.after(this.#settings.installMs, () => member.start());
    }
  }

  /** After healing, an operator disarms all alarms. */
  #disarm(): void {
    for (const member of this.members) {
      if (!member.isCalm || member.running?.node.role !== "leader") continue;
      for (const alarm of member.running.replica.alarms()) {
        member.turn(({ replica }) =>
          replica.propose({ type: "alarm", action: "deactivate", alarm, by: "cluster" }, member.clock),
        );
      }
    }
  }

  #upgrade(member: SimulatedMember | undefined): void {
    if (member === undefined || member.version === NEWEST_VERSION) return;
    member.version = NEWEST_VERSION;
    this.#world.coverage.note("program upgraded");
    member.crash("is upgraded", { downMs: UPGRADE_MS, damage: undefined, processOnly: true });
  }

  #memberOf(id: string): SimulatedMember | undefined {
    return this.members.find((member) => member.id === id);
  }

  #every(ms: number, act: () => void): void {
    this.#world.queue.after(ms, () => {
      act();
      this.#every(ms, act);
    });
  }

  /** Polls the watchers. One whose member is down resumes at a running member. */
  #watch(): void {
    for (const [number, watcher] of this.watchers.entries()) {
      if (watcher.isConnected) watcher.take();
      else {
        const running = this.members.filter((member) => member.running !== undefined);
        const next = running[number % Math.max(1, running.length)];
        if (next !== undefined) watcher.open(next);
      }
    }
  }

  #publish(): void {
    for (const member of this.members) {
      member.turn((running) => {
        const { replica } = running;
        const known = replica.members().find(({ id }) => id === member.memberId);
        if (known !== undefined && known.name !== "") return;
        const { id: name, memberId: id } = member;
        const clientUrls = [`http://client-${name}`];
        const proposed = replica.propose({ type: "member-publish", id, name, clientUrls }, member.clock);
        if (proposed.accepted) member.awaitOutcome(running, proposed.id);
      });
    }
  }

  #call(member: SimulatedMember | undefined, request: CallRequest): void {
    assert(this.#calls !== undefined, "calls need the model, which `keelson replay` has");
    if (request.call.type === "auth") this.#service.signs = true;
    if (member !== undefined) this.#calls.make(member, request);
  }

  #noteChange({ kind, id }: { readonly kind: string; readonly id: string }): void {
    if (kind === "member-remove") this.changing.leaving.add(id);
    else this.changing.joining.add(id);
  }

  #ask(member: SimulatedMember | undefined, request: Exclude<MemberRequest, CallRequest>): void {
    const askedAt = this.#world.queue.now;
    // Noted now, because a paused member handles the request only when it resumes.
    if ("id" in request) this.#noteChange(request);
    member?.turn((running) => {
      if (request.kind === "lease-keep-alive") this.#keepAlive(member, running, { lease: request.lease, askedAt });
      else if (request.kind === "users") this.#createUsers(member, running);
      else if (request.kind === "put-as-ann") this.#putAsAnn(member, running, { value: request.value, askedAt });
      else this.#propose(member, running, { request, askedAt });
    });
  }

  #keepAlive(
    member: SimulatedMember,
    running: MemberIncarnation,
    { lease, askedAt }: { lease: number; askedAt: number },
  ): void {
    const asked = running.replica.leaseKeepAlive(BigInt(lease), member.clock);
    if (asked === undefined) return;
    this.#observer?.askedToRenew(member, asked, BigInt(lease));
    running.waiting.leases.set(asked, ({ time }) => {
      const { now } = this.#world.queue;
      if (time === undefined) {
        this.#leases.missing(lease, { askedAt, now });
        return;
      }
      this.#world.coverage.note("lease kept alive");
      this.#leases.promised(lease, { askedAt, now, seconds: time.remainingSeconds });
    });
  }

  #createUsers(member: SimulatedMember, running: MemberIncarnation): void {
    this.#service.signs = true;
    for (const change of USERS) {
      const proposed = running.replica.propose({ type: "auth", change, by: "cluster" }, member.clock);
      if (!proposed.accepted) continue;
      member.awaitOutcome(running, proposed.id, (outcome) => {
        if (
          change.type !== "enable" ||
          outcome.type !== "applied" ||
          "refused" in outcome.result ||
          this.#usersSince !== undefined
        )
          return;
        this.#usersSince = this.#world.queue.now;
        this.#world.coverage.note("authentication turned on");
      });
    }
  }

  /** Writes as the user ann, if this member knows her. */
  #putAsAnn(
    member: SimulatedMember,
    running: MemberIncarnation,
    { value, askedAt }: { readonly value: string; readonly askedAt: number },
  ): void {
    const { replica } = running;
    const ann = replica.auth.user("ann");
    // The grant of her role may have been lost like any proposal. Then the role's permissions don't apply.
    if (!ann?.roles.includes(ROLE) || (this.#usersSince ?? askedAt) >= askedAt) return;
    const { since } = ann;
    const request = { key: GUARDED_KEY, value: encodeText(value) };
    const proposed = replica.propose({ type: "put", request, by: { name: "ann", since } }, member.clock);
    if (!proposed.accepted) return;
    member.awaitOutcome(running, proposed.id, (outcome) => {
      if (outcome.type !== "applied") return;
      const refused = "refused" in outcome.result ? outcome.result.refused : undefined;
      if (refused !== undefined && refused !== "permission-denied") return;
      const isAllowed = refused === undefined;
      this.#permissions.require({ isAllowed, from: askedAt, to: this.#world.queue.now });
      this.#world.coverage.note(isAllowed ? "write permitted" : "write refused for lack of permission");
    });
  }

  #propose(
    member: SimulatedMember,
    running: MemberIncarnation,
    { request, askedAt }: { request: Parameters<typeof commandOf>[0]; askedAt: number },
  ): void {
    const { replica, node } = running;
    const { store } = replica.watchable;
    if (request.kind === "compact") {
      if (request.revision <= store.compactRevision || request.revision > store.revision) return;
      this.ledger.take(store);
    }
    if (request.kind === "member-remove" && !this.#canSpare(request.id, node)) return;
    if (request.kind === "lease-revoke") this.#leases.givenBack(request.lease);
    const lockRevision = "lock" in request ? this.#lockRevisions.get(`${request.lock}/${request.lease}`) : undefined;
    const proposed = replica.propose(this.#service.signed(commandOf(request, lockRevision)), member.clock);
    if (!proposed.accepted) return;
    const changed = request.kind === "permission" ? this.#permissions.changing(request.isAllowed, askedAt) : undefined;
    member.awaitOutcome(running, proposed.id, (outcome) => {
      if (outcome.type === "applied") changed?.({ now: this.#world.queue.now, isDone: isChanged(outcome) });
      this.#noteOutcome(outcome, request, askedAt);
      if (outcome.type === "applied" && "lock" in request) this.#noteLock(member, outcome, request);
    });
  }

  /**
   * Rules out a removal after which the quorum needs lost disks: the cluster could never recover. Other removals may be pending. In the
   * worst case those of live members succeed, and those of lost ones don't.
   */
  #canSpare(id: string, { membership }: MemberIncarnation["node"]): boolean {
    const alive = new Set(this.members.filter(({ retired }) => !retired).map((member) => member.id));
    const mayLeave = (voter: string) => alive.has(voter) && this.changing.leaving.has(voter);
    const staying = membership.voters.filter((voter) => voter !== id && !mayLeave(voter));
    return isQuorumOf(membershipOf(staying), alive);
  }

  #noteLock(
    member: SimulatedMember,
    { result }: Extract<ProposalOutcome, { type: "applied" }>,
    request: Extract<MemberRequest, { lock: string }>,
  ): void {
    const { lock, lease } = request;
    // The lease has ended.
    const isDone = !("refused" in result) && result.type === "txn" && result.succeeded;
    if (request.kind === "put-locked") {
      const what = `${request.key}=${request.value}`;
      const text = `lease ${lease} ${isDone ? `writes ${what}` : `may not write ${what}: ${lock} isn't its lock`}`;
      this.#world.learnt(member, () => text);
      return;
    }
    if (isDone) this.#lockRevisions.set(`${lock}/${lease}`, result.revision);
    this.#world.learnt(member, () =>
      isDone ? `lease ${lease} gets ${lock} at revision ${result.revision}` : `lease ${lease} doesn't get ${lock}`,
    );
  }

  #noteOutcome(outcome: ProposalOutcome, request: MemberRequest, askedAt: number): void {
    if (outcome.type !== "applied" || "refused" in outcome.result) return;
    const { coverage } = this.#world;
    switch (request.kind) {
      case "lease-grant":
        coverage.note("lease granted");
        if (outcome.result.type === "lease-grant") {
          const { now } = this.#world.queue;
          this.#leases.promised(request.lease, { askedAt, now, seconds: outcome.result.ttlSeconds });
        }
        break;
      case "compact":
        coverage.note("history compacted");
        break;
      case "member-add":
        coverage.note(request.isLearner ? "member added as a learner" : "member added as a voter");
        break;
      case "member-promote":
        coverage.note("learner promoted");
        break;
      case "member-remove":
        coverage.note("member removed");
        break;
      default:
        break;
    }
  }
}

/** Revoking what isn't granted leaves it revoked. */
function isChanged({ result }: Extract<ProposalOutcome, { type: "applied" }>): boolean {
  return !("refused" in result) || result.refused === "permission-not-granted";
}
