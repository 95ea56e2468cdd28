// Admission control: carries out the decisions of admission-policy.ts. The timers, the waiting calls and the open
// streams are here.
import { assert, type Timer } from "../../base/index.ts";
import { Health } from "../../protocol/etcd/proto/index.ts";
import { type CallState, type Decision, decide, type MemberState } from "./admission-policy.ts";
import { clientProfileOf } from "./client-profile.ts";
import type { Member } from "./member.ts";
import { methodPropertiesOf } from "./methods.ts";
import { OpenStreams } from "./open-streams.ts";
import type { ApiContext } from "./options.ts";
import { type BoundMethod, type Call, unlessCancelled } from "./service.ts";
import { isSerializableRead } from "./services/kv/kv-service.ts";
import { SlowDiskFailover } from "./slow-disk-failover.ts";

type Check = Pick<CallState, "stage" | "method" | "isSerializableRead">;

export class Admission {
  private readonly member: Member;
  private readonly context: ApiContext;
  private readonly failover: SlowDiskFailover;
  private readonly unsubscribes: readonly (() => void)[];
  private readonly openStreams = new OpenStreams();
  /** The functions that wake the waiting calls. */
  private readonly waiters = new Set<() => void>();
  /** Defined while the leader is "awaited". */
  private electionTimer: Timer | undefined;
  private hasHadLeader = false;
  private awaitsFirstCatchUp = true;

  constructor(member: Member, context: ApiContext) {
    this.member = member;
    this.context = context;
    this.failover = new SlowDiskFailover(context.host.clock);
    this.unsubscribes = [
      member.onLeaderChange(() => this.leaderChanged()),
      member.availability.onChange(() => this.stateChanged()),
    ];
    this.leaderChanged();
    void member.awaitCatchUp().then(() => {
      this.awaitsFirstCatchUp = false;
      this.stateChanged();
    });
  }

  /** Unsubscribes from the member's events, cancels the election timer, and wakes the waiting calls. */
  close(): void {
    for (const unsubscribe of this.unsubscribes) unsubscribe();
    this.stopElectionTimer();
    for (const wake of this.waiters) wake();
  }

  /** Wraps a method in the check for one stage. On a healthy member, the handler runs immediately. */
  guard(bound: BoundMethod, stage: "arrived" | "authorized"): BoundMethod {
    if (bound.service === Health.typeName) return bound;
    const method = methodPropertiesOf(bound);
    assert(method !== undefined, "every method is in the table");
    const checkOf = (request: object) => ({ stage, method, isSerializableRead: isSerializableRead(bound, request) });
    if (bound.kind === "unary") {
      const handle: typeof bound.handle = (request, call) => {
        if (!this.isHealthy()) return this.admit(call, checkOf(request), () => bound.handle(request, call));
        this.failover.reset();
        return bound.handle(request, call);
      };
      return { ...bound, handle };
    }
    if (bound.kind === "server_stream") {
      const handle: typeof bound.handle = (request, responses, call) =>
        this.admitStream(call, checkOf(request), (opened) => bound.handle(request, responses, opened));
      return { ...bound, handle };
    }
    const handle: typeof bound.handle = (requests, responses, call) =>
      this.admitStream(call, checkOf({}), (opened) => bound.handle(requests, responses, opened));
    return { ...bound, handle };
  }

  /** Whether `decide` would serve every call, so that no header needs to be read. */
  private isHealthy(): boolean {
    const { availability, disk, leader, isLearner, isCatchingUp } = this.member;
    if (availability.outage !== undefined || !availability.hasCaughtUp || availability.awaits !== undefined)
      return false;
    return leader !== 0n && !isLearner && !isCatchingUp && disk.trouble === undefined;
  }

  private decide(call: Call, check: Check, { hasWaited = false } = {}): Decision {
    const { availability, disk, leader, isLearner, isCatchingUp } = this.member;
    const waitStatus = (isAwaited: boolean) => (isAwaited ? "awaited" : "overdue");
    const state: MemberState = {
      outage: availability.outage,
      firstCatchUp: isCatchingUp ? waitStatus(this.awaitsFirstCatchUp) : "done",
      leader: leader === 0n ? waitStatus(this.electionTimer !== undefined) : "known",
      hasHadLeader: this.hasHadLeader,
      hasCaughtUp: availability.hasCaughtUp,
      awaits: availability.awaits,
      isLearner,
      isDiskSlow: disk.trouble !== undefined,
    };
    return decide(state, { ...check, client: clientProfileOf(call), hasWaited });
  }

  /** Calls `serve` once the call may proceed. Otherwise rejects with RpcError. */
  private async admit<Result>(call: Call, check: Check, serve: () => Result | Promise<Result>): Promise<Result> {
    let decision = this.decide(call, check);
    while (decision.type === "wait") {
      const end = await unlessCancelled(call, this.wait(call, decision.limitMs));
      decision = this.decide(call, check, { hasWaited: end === "limit" });
    }
    if (decision.type === "serve") return serve();
    const isRejected = decision.isSlowDiskFailover ? this.failover.shouldReject(call.client) : true;
    if (isRejected) throw decision.error;
    return serve();
  }

  private admitStream(call: Call, check: Check, handle: (call: Call) => Promise<void>): Promise<void> {
    const currentRejection = () => {
      const decision = this.decide(call, { ...check, stage: "open" });
      return decision.type === "reject" ? decision.error : undefined;
    };
    const serve = () =>
      check.stage === "arrived" ? handle(call) : this.openStreams.run(call, handle, currentRejection);
    return this.isHealthy() ? serve() : this.admit(call, check, serve);
  }

  /** Resolves when the member's state changes, when the call is cancelled, or after `limitMs`. */
  private wait(call: Call, limitMs: number | undefined): Promise<"woken" | "limit"> {
    const { promise, resolve } = Promise.withResolvers<"woken" | "limit">();
    const wake = () => resolve("woken");
    const timer = limitMs === undefined ? undefined : this.context.host.clock.after(limitMs, () => resolve("limit"));
    this.waiters.add(wake);
    call.onCancel(wake);
    return promise.finally(() => {
      timer?.cancel();
      this.waiters.delete(wake);
    });
  }

  private leaderChanged(): void {
    const { host, streamsWithoutLeaderMs } = this.context;
    this.stopElectionTimer();
    if (this.member.leader === 0n) {
      this.electionTimer = host.clock.after(streamsWithoutLeaderMs, () => {
        this.stopElectionTimer();
        this.stateChanged();
      });
    } else {
      this.hasHadLeader = true;
      this.stateChanged();
    }
  }

  private stopElectionTimer(): void {
    this.electionTimer?.cancel();
    this.electionTimer = undefined;
  }

  private stateChanged(): void {
    for (const wake of this.waiters) wake();
    if (!this.isHealthy()) this.openStreams.check();
  }
}
