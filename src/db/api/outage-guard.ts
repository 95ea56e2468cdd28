// Rejects the calls that a member cannot serve during an outage, so that their clients fail over.
//
// In most of these states an etcd member exits, or hasn't opened its client port yet, and its clients move on. A
// Keelson member keeps running, because it can still serve some calls, or recover automatically. The check precedes
// authorization, which may need a linearizable read.
import type { Clock } from "../../base/index.ts";
import type { RpcError } from "../../protocol/etcd/index.ts";
import { Health } from "../../protocol/etcd/proto/index.ts";
import { NEED_NO_DISK, type RequireLeader, requireCaughtUp, unlessCancelled } from "./admission.ts";
import type { Member, Outage } from "./member.ts";
import { OpenStreams } from "./open-streams.ts";
import { failoverError, isFromGoClient, isFromKeelson, isFromPatroni, requiresLeader } from "./rejection.ts";
import type { BoundMethod, Call } from "./service.ts";
import { isSerializableRead } from "./services/kv/kv-service.ts";

/** Stands for a method in `Rule.permitted`. */
const SERIALIZABLE_READ = "serializable read";
const LOCAL_READS = [SERIALIZABLE_READ, "Status", "Snapshot", "Hash", "HashKV", "MemberList"];

/**
 * A short outage may end within this time, so a call waits before it is rejected. The wait also spreads the Go client's
 * 100 retries over more than a request timeout, in case it has no other endpoint.
 */
const GRACE_MS = 100;

interface Rule {
  /** The methods that the member still serves. */
  readonly permitted: readonly string[];
  readonly rejectsNewCall: (call: Call) => boolean;
  readonly endsOpenStream: (call: Call) => boolean;
  /** The outage is part of a normal restart. See GRACE_MS. */
  readonly isShort: boolean;
}

const always = (): boolean => true;
const never = (): boolean => false;

const RULES: Readonly<Record<Outage["cause"], Rule>> = {
  "disk-full": {
    permitted: [...LOCAL_READS, "Defragment"],
    rejectsNewCall: always,
    endsOpenStream: always,
    isShort: false,
  },
  // Its data stays outdated although it has a leader, so reads and backups would be misleading.
  "not-replicating": {
    permitted: ["Status", "Hash", "HashKV"],
    rejectsNewCall: always,
    endsOpenStream: always,
    isShort: false,
  },
  "disk-hung": {
    permitted: [...LOCAL_READS, ...NEED_NO_DISK],
    rejectsNewCall: always,
    endsOpenStream: requiresLeader,
    isShort: false,
  },
  // Other clients may not retry, so waiting for the member is better for them.
  "catching-up": {
    permitted: [...LOCAL_READS, ...NEED_NO_DISK, "Defragment"],
    rejectsNewCall: (call) => isFromGoClient(call) || (isFromKeelson(call) && requiresLeader(call)),
    endsOpenStream: never,
    isShort: true,
  },
  // RequireLeader rejects the calls that require a leader.
  "no-leader-yet": {
    permitted: [...LOCAL_READS, ...NEED_NO_DISK, "Defragment"],
    rejectsNewCall: (call) => isFromGoClient(call) && !requiresLeader(call),
    endsOpenStream: never,
    isShort: true,
  },
};

export class OutageGuard {
  private readonly member: Member;
  private readonly requireLeader: RequireLeader;
  private readonly clock: Clock;
  private readonly openStreams = new Map<BoundMethod, OpenStreams>();
  /** Stops listening to the member. */
  readonly close: () => void;

  constructor(
    member: Member,
    { requireLeader, clock }: { readonly requireLeader: RequireLeader; readonly clock: Clock },
  ) {
    this.member = member;
    this.requireLeader = requireLeader;
    this.clock = clock;
    this.close = member.availability.onChange(() => this.endOpenStreams());
  }

  /** Wraps a method. Without an outage, its handler runs immediately. */
  guard(method: BoundMethod): BoundMethod {
    if (method.service === Health.typeName) return method;
    if (method.kind === "unary") {
      const handle: typeof method.handle = (request, call) => {
        if (this.member.availability.outage === undefined) return method.handle(request, call);
        return this.admit(call, method, request).then(() => method.handle(request, call));
      };
      return { ...method, handle };
    }
    const streams = new OpenStreams();
    this.openStreams.set(method, streams);
    const run = async (call: Call, request: object, handle: (call: Call) => Promise<void>): Promise<void> => {
      if (this.member.availability.outage !== undefined) await this.admit(call, method, request);
      await streams.run(call, handle);
    };
    if (method.kind === "server_stream") {
      const handle: typeof method.handle = (request, responses, call) =>
        run(call, request, (open) => method.handle(request, responses, open));
      return { ...method, handle };
    }
    const handle: typeof method.handle = (requests, responses, call) =>
      run(call, {}, (open) => method.handle(requests, responses, open));
    return { ...method, handle };
  }

  /** Resolves if the call may proceed, and otherwise rejects with RpcError. */
  private async admit(call: Call, method: BoundMethod, request: object): Promise<void> {
    if (this.member.isCatchingUp) await requireCaughtUp(this.member, call);
    if (this.member.availability.outage?.cause === "no-leader-yet") {
      // Only the leader's first message shows whether this member is up to date.
      const firstLeader = this.requireLeader.beforeUnary(call);
      if (firstLeader !== undefined) await unlessCancelled(call, firstLeader);
    }
    // All of Patroni's reads are serializable, and it would act on an outdated leader key.
    const mayBeOutdated = isSerializableRead(method, request) && !isFromPatroni(call);
    const name = mayBeOutdated ? SERIALIZABLE_READ : method.name;
    let outage = this.outageFor(call, name);
    if (outage !== undefined && RULES[outage.cause].isShort) {
      await unlessCancelled(call, this.gracePeriod());
      outage = this.outageFor(call, name);
    }
    if (outage !== undefined) throw outageError(call, method, outage);
  }

  /** Returns the current outage if it prevents this call. */
  private outageFor(call: Call, name: string): Outage | undefined {
    const { outage } = this.member.availability;
    if (outage === undefined) return undefined;
    const rule = RULES[outage.cause];
    return rule.rejectsNewCall(call) && !rule.permitted.includes(name) ? outage : undefined;
  }

  /** Resolves when the outage ends, or after GRACE_MS. */
  private gracePeriod(): Promise<void> {
    const { availability } = this.member;
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        stopListening();
        resolve();
      };
      const timer = this.clock.after(GRACE_MS, finish);
      const stopListening = availability.onChange(() => {
        if (availability.outage === undefined) finish();
      });
    });
  }

  /** Otherwise watches would stay open without receiving events. */
  private endOpenStreams(): void {
    const { outage } = this.member.availability;
    if (outage === undefined) return;
    const { permitted, endsOpenStream } = RULES[outage.cause];
    for (const [method, streams] of this.openStreams) {
      if (permitted.includes(method.name)) continue;
      streams.end((call) => (endsOpenStream(call) ? outageError(call, method, outage) : undefined));
    }
  }
}

function outageError(call: Call, method: BoundMethod, { reason }: Outage): RpcError {
  return failoverError(call, method, { reason, reasonInTrailer: true });
}
