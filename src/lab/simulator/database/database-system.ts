// The simulated system `members`, which tests the database: its members, watchers, lease holders and invariants.
import { assert, Prng } from "../../../base/index.ts";
import {
  decodeProposal,
  type Effects,
  type MemberAttributes,
  NEWEST_VERSION,
  proposalIdOf,
} from "../../../db/replica/index.ts";
import { type Entry, membershipOf } from "../../../raft/index.ts";
import type { TraceEntry } from "../../trace/index.ts";
import type { CallRequest } from "../calls/call.ts";
import { type ClientRequest, operationIdOf } from "../clients/client-messages.ts";
import type { ClientHistory } from "../clients/history.ts";
import { SimulatedWatcher } from "../clients/watcher.ts";
import type { Action } from "../faults/decisions.ts";
import { noteCommand } from "../invariants/client-rules.ts";
import { violated } from "../invariants/ground-truth.ts";
import { LeasePromises } from "../invariants/lease-rules.ts";
import { Ledger, requireLeasesOfKeys } from "../invariants/ledger.ts";
import { answersAgree, hashesAreEqual, runningMembers, storesAreEqual } from "../invariants/store-rules.ts";
import type { Environment, MachineIdentity, SimulatedMachine } from "../machine/machine.ts";
import { belongsTo } from "../quorums.ts";
import type { DatabaseSettings } from "../settings.ts";
import type { ChaosPorts, QuiescingWorld, StoreContents, System, SystemFaults } from "../system.ts";
import { checkCatchUp } from "./catch-up.ts";
import { attributesOf, describeCommand } from "./commands.ts";
import { memberContents } from "./contents.ts";
import { DatabaseChaos } from "./database-chaos.ts";
import { type MemberIncarnation, type MemberListener, SimulatedMember } from "./member.ts";
import { MemberRequests } from "./member-requests.ts";
import { MemberService, proposalName } from "./member-service.ts";
import type { Calls, DatabaseObserver } from "./observer.ts";
import { quiesce, requireAnswers } from "./quiesce.ts";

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
  readonly changing: MemberRequests["changing"];
  readonly watchers: readonly SimulatedWatcher[];
  readonly ledger = new Ledger();
  readonly #world: Environment;
  readonly #settings: DatabaseSettings;
  readonly #observer: DatabaseObserver | undefined;
  readonly #calls: Calls | undefined;
  readonly #service: MemberService;
  readonly #leases: LeasePromises;
  readonly #requests: MemberRequests;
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
    this.#requests = new MemberRequests(world, {
      members,
      service: this.#service,
      ledger,
      leases: this.#leases,
      observer,
    });
    this.changing = this.#requests.changing;
    this.#calls = observer?.calls({
      world,
      members,
      ledger,
      leases: this.#leases,
      mayChange: (request, { node }) => {
        this.#requests.noteChange(request);
        return request.kind !== "member-remove" || this.#requests.canSpare(request.id, node);
      },
    });
    const { coverage } = world;
    const traceObservation = world.traceObservation.bind(world);
    this.watchers = Array.from(
      { length: settings.watchers },
      (_, number) => new SimulatedWatcher(number, { ledger, coverage, traceObservation }),
    );
  }

  createMachine(place: MachineIdentity): SimulatedMember {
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
        else this.#requests.ask(this.#memberOf(action.node), action.request);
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
    requireAnswers(world, this.members);
    quiesce(world, this.members, this.#world.seed);
    if (this.#settings.checksCatchUp === true) {
      checkCatchUp(world, this.members, this.#world);
      quiesce(world, this.members, this.#world.seed);
    }
    // A lease may still expire while the watchers catch up.
    const newest = (): number =>
      Math.max(...runningMembers(this.members).map(({ running }) => running.replica.watchable.store.revision));
    if (!world.run(CAUGHT_UP_WITHIN_MS, () => this.watchers.every((watcher) => watcher.hasSeen(newest())))) {
      violated("a watcher sees everything, once and in order", `a watcher did not reach revision ${newest()}`);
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
    if (replica.watchable.store.phase === "applying") coverage.note("command carried out in several turns");
    if (effects.removed) member.retire();
    else if (replica.clusterVersion > member.version) {
      // An old release exits when it encounters commands from a newer cluster version.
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

  /** Disarms all alarms after the fault phase, as an operator would. */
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

  /** Polls the watchers. A watcher whose member is down resumes at a running member. */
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
        if ("id" in proposed) member.awaitOutcome(running, proposed.id);
      });
    }
  }

  #call(member: SimulatedMember | undefined, request: CallRequest): void {
    assert(this.#calls !== undefined, "API calls need the model oracle; run this scenario with `keelson replay`");
    if (request.call.type === "auth") this.#service.signs = true;
    if (member !== undefined) this.#calls.make(member, request);
  }
}
