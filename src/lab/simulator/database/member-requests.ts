// Executes a scenario's requests for leases, locks, users, compactions and membership changes, and checks the results.
import { encodeText } from "../../../base/index.ts";
import type { ProposalOutcome } from "../../../db/replica/index.ts";
import { membershipOf } from "../../../raft/index.ts";
import type { CallRequest } from "../calls/call.ts";
import type { MemberRequest } from "../faults/decisions.ts";
import type { Reject } from "../faults/rejection.ts";
import type { LeaseGuarantees } from "../invariants/lease-rules.ts";
import type { Ledger } from "../invariants/ledger.ts";
import { Permissions } from "../invariants/permission-rules.ts";
import type { Environment } from "../machine/machine.ts";
import { isQuorumOf } from "../quorums.ts";
import { AUTH_SETUP, commandOf, GUARDED_KEY, ROLE } from "./commands.ts";
import type { MemberIncarnation, SimulatedMember } from "./member.ts";
import type { MemberService } from "./member-service.ts";
import type { DatabaseObserver } from "./observer.ts";

interface DatabaseParts {
  readonly members: readonly SimulatedMember[];
  readonly service: MemberService;
  readonly ledger: Ledger;
  readonly leases: LeaseGuarantees;
  readonly observer: DatabaseObserver | undefined;
}

export class MemberRequests {
  /** The members whose addition or removal has been requested. */
  readonly changing = { joining: new Set<string>(), leaving: new Set<string>() };
  readonly #world: Environment;
  readonly #members: readonly SimulatedMember[];
  readonly #service: MemberService;
  readonly #ledger: Ledger;
  readonly #leases: LeaseGuarantees;
  readonly #observer: DatabaseObserver | undefined;
  readonly #permissions = new Permissions();
  /** The revision at which a lease acquired a lock, by "lock/lease". */
  readonly #lockRevisions = new Map<string, number>();
  /** The time at which enabling authentication was acknowledged. */
  #authEnabledAt: number | undefined;

  constructor(world: Environment, { members, service, ledger, leases, observer }: DatabaseParts) {
    this.#world = world;
    this.#members = members;
    this.#service = service;
    this.#ledger = ledger;
    this.#leases = leases;
    this.#observer = observer;
  }

  /** Records a change of the membership as pending. */
  recordPendingChange({ kind, id }: { readonly kind: string; readonly id: string }): void {
    if (kind === "member-remove") this.changing.leaving.add(id);
    else this.changing.joining.add(id);
  }

  send(member: SimulatedMember | undefined, request: Exclude<MemberRequest, CallRequest>, reject: Reject): void {
    const askedAt = this.#world.queue.now;
    // Noted now, because a paused member handles the request only when it resumes.
    if ("id" in request) this.recordPendingChange(request);
    member?.turn((running) => {
      if (request.kind === "lease-keep-alive")
        this.#keepAlive(member, running, { lease: request.lease, askedAt, reject });
      else if (request.kind === "users") this.#createUsers(member, running);
      else if (request.kind === "put-as-ann") this.#putAsAnn(member, running, { value: request.value, askedAt });
      else this.#propose(member, running, { request, askedAt, reject });
    });
  }

  #keepAlive(
    member: SimulatedMember,
    running: MemberIncarnation,
    { lease, askedAt, reject }: { lease: number; askedAt: number; reject: Reject },
  ): void {
    const requestId = running.replica.leaseKeepAlive(BigInt(lease), member.clock);
    if (requestId === undefined) {
      reject("too-many-requests");
      return;
    }
    this.#observer?.onRenewalRequest(member, requestId, BigInt(lease));
    running.waiting.leases.set(requestId, ({ time }) => {
      const { now } = this.#world.queue;
      if (time === undefined) {
        this.#leases.checkNotFound(lease, { askedAt, now });
        reject("lease-not-found");
        return;
      }
      this.#world.coverage.increment("lease kept alive");
      this.#leases.recordAcknowledged(lease, { askedAt, now, seconds: time.remainingSeconds });
    });
  }

  #createUsers(member: SimulatedMember, running: MemberIncarnation): void {
    this.#service.needsPrincipal = true;
    for (const change of AUTH_SETUP) {
      const proposed = running.replica.propose({ type: "auth", change, by: "cluster" }, member.clock);
      if ("refused" in proposed) continue;
      member.awaitOutcome(running, proposed.id, (outcome) => {
        if (
          change.type !== "enable" ||
          outcome.type !== "applied" ||
          "refused" in outcome.result ||
          this.#authEnabledAt !== undefined
        )
          return;
        this.#authEnabledAt = this.#world.queue.now;
        this.#world.coverage.increment("authentication turned on");
      });
    }
  }

  /** Writes as the test user "ann", if that user exists at this member. */
  #putAsAnn(
    member: SimulatedMember,
    running: MemberIncarnation,
    { value, askedAt }: { readonly value: string; readonly askedAt: number },
  ): void {
    const { replica } = running;
    const ann = replica.auth.user("ann");
    // The role grant may have been lost like any other proposal, in which case the role's permissions don't apply.
    if (!ann?.roles.includes(ROLE) || (this.#authEnabledAt ?? askedAt) >= askedAt) return;
    const { since } = ann;
    const request = { key: GUARDED_KEY, value: encodeText(value) };
    const proposed = replica.propose({ type: "put", request, by: { name: "ann", since } }, member.clock);
    if ("refused" in proposed) return;
    member.awaitOutcome(running, proposed.id, (outcome) => {
      if (outcome.type !== "applied") return;
      const refused = "refused" in outcome.result ? outcome.result.refused : undefined;
      if (refused !== undefined && refused !== "permission-denied") return;
      const isAllowed = refused === undefined;
      this.#permissions.checkWrite({ isAllowed, from: askedAt, to: this.#world.queue.now });
      this.#world.coverage.increment(isAllowed ? "write permitted" : "write refused for lack of permission");
    });
  }

  #propose(
    member: SimulatedMember,
    running: MemberIncarnation,
    { request, askedAt, reject }: { request: Parameters<typeof commandOf>[0]; askedAt: number; reject: Reject },
  ): void {
    const { replica, node } = running;
    const { store } = replica.watchable;
    if (request.kind === "compact") {
      if (request.revision <= store.compactRevision || request.revision > store.revision) return;
      this.#ledger.recordHistory(store);
    }
    if (request.kind === "member-remove" && !this.canSpare(request.id, node)) {
      reject("quorum-at-risk");
      return;
    }
    if (request.kind === "lease-revoke") this.#leases.recordRevocation(request.lease);
    const lockRevision = "lock" in request ? this.#lockRevisions.get(`${request.lock}/${request.lease}`) : undefined;
    const proposed = replica.propose(this.#service.withPrincipal(commandOf(request, lockRevision)), member.clock);
    if ("refused" in proposed) {
      reject(proposed.refused);
      return;
    }
    const finishChange =
      request.kind === "permission" ? this.#permissions.beginChange(request.isAllowed, askedAt) : undefined;
    const onOutcome = (outcome: ProposalOutcome): void => {
      if (outcome.type === "applied") finishChange?.({ now: this.#world.queue.now, isDone: isChanged(outcome) });
      this.#recordOutcome(outcome, request, askedAt);
      if (outcome.type === "applied" && "lock" in request) this.#recordLockResult(member, outcome, request);
      else if (outcome.type === "refused") reject(outcome.reason);
      else if (outcome.type === "applied" && "refused" in outcome.result) reject(outcome.result.refused);
    };
    member.awaitOutcome(running, proposed.id, onOutcome, () => reject("timeout"));
  }

  /**
   * Returns whether the member can be removed without making the quorum depend on lost disks. Assumes the worst case
   * for other pending removals: those of live members succeed, and those of lost members fail.
   */
  canSpare(id: string, { membership }: MemberIncarnation["node"]): boolean {
    const alive = new Set(this.#members.filter(({ retired }) => !retired).map((member) => member.id));
    const mayLeave = (voter: string) => alive.has(voter) && this.changing.leaving.has(voter);
    const staying = membership.voters.filter((voter) => voter !== id && !mayLeave(voter));
    return isQuorumOf(membershipOf(staying), alive);
  }

  #recordLockResult(
    member: SimulatedMember,
    { result }: Extract<ProposalOutcome, { type: "applied" }>,
    request: Extract<MemberRequest, { lock: string }>,
  ): void {
    const { lock, lease } = request;
    // The transaction is rejected if the lease has expired.
    const isDone = !("refused" in result) && result.type === "txn" && result.succeeded;
    if (request.kind === "put-locked") {
      const what = `${request.key}=${request.value}`;
      const text = `lease ${lease} ${isDone ? `writes ${what}` : `may not write ${what}: ${lock} isn't its lock`}`;
      this.#world.traceObservation(member, () => text);
      return;
    }
    if (isDone) this.#lockRevisions.set(`${lock}/${lease}`, result.revision);
    this.#world.traceObservation(member, () =>
      isDone ? `lease ${lease} gets ${lock} at revision ${result.revision}` : `lease ${lease} doesn't get ${lock}`,
    );
  }

  #recordOutcome(outcome: ProposalOutcome, request: MemberRequest, askedAt: number): void {
    if (outcome.type !== "applied" || "refused" in outcome.result) return;
    const { coverage } = this.#world;
    switch (request.kind) {
      case "lease-grant":
        coverage.increment("lease granted");
        if (outcome.result.type === "lease-grant") {
          const { now } = this.#world.queue;
          this.#leases.recordAcknowledged(request.lease, { askedAt, now, seconds: outcome.result.ttlSeconds });
        }
        break;
      case "compact":
        coverage.increment("history compacted");
        break;
      case "member-add":
        coverage.increment(request.isLearner ? "member added as a learner" : "member added as a voter");
        break;
      case "member-promote":
        coverage.increment("learner promoted");
        break;
      case "member-remove":
        coverage.increment("member removed");
        break;
      default:
        break;
    }
  }
}

/** Returns whether a permission is now in the requested state. That includes revoking one that was not granted. */
function isChanged({ result }: Extract<ProposalOutcome, { type: "applied" }>): boolean {
  return !("refused" in result) || result.refused === "permission-not-granted";
}
