// Admission: the checks of a member's state before every handler, like etcd's interceptors.

import type { Clock, Timer } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { DiskDetour } from "./disk-detour.ts";
import type { Member } from "./member.ts";
import { OpenStreams } from "./open-streams.ts";
import type { ApiContext } from "./options.ts";
import {
  DisconnectError,
  isFromGoClient,
  isFromKeelson,
  isFromPatroni,
  NO_CONNECTION,
  NO_LEADER,
  NOT_CAPABLE,
  requiresLeader,
} from "./rejection.ts";
import { type BoundMethod, type Call, cancelledError } from "./service.ts";

/**
 * etcd's Go client abandons a stream only after the exact text of NO_LEADER. After this longer text it reopens the
 * stream at its next endpoint.
 */
const NO_LEADER_YET = ["unavailable", "etcdserver: no leader since this member started"] as const;

/**
 * The only error of an etcd server after which etcd's clients retry a write at another member. The code is that of etcd
 * 3.5; after 3.6's FAILED_PRECONDITION they give up. The Go clients of etcd 3.4 and 3.6 don't retry after this error;
 * see NO_CONNECTION. Keelson's client treats it as final if it has one endpoint; see NOT_CAPABLE.
 */
const LEARNER = ["unavailable", "etcdserver: rpc not supported for learner"] as const;

/** The methods that a member answers without applying anything, besides those of a learner. */
export const NEED_NO_DISK = ["LeaseKeepAlive", "MemberList", "MoveLeader", "Hash", "HashKV"];

/**
 * Resolves when the member has caught up for the first time. Rejects with RpcError after a timeout: the call was not
 * executed.
 */
export async function requireCaughtUp(member: Member, call: Call): Promise<void> {
  await unlessCancelled(call, member.awaitCatchUp());
  if (!member.isCatchingUp) return;
  // Even during an election: after "no leader", etcd's Go client would abandon a watch that another member can serve.
  if (isFromGoClient(call)) throw new RpcError(...NO_CONNECTION);
  if (isFromPatroni(call)) throw new DisconnectError(...LEARNER);
  if (!isFromKeelson(call)) throw new RpcError(...LEARNER);
  throw requiresLeader(call) && member.leader === 0n ? new RpcError(...NO_LEADER) : new RpcError(...NOT_CAPABLE);
}

/** Resolves after `wait`, or rejects with RpcError if the call was cancelled meanwhile. */
export async function unlessCancelled(call: Call, wait: Promise<void>): Promise<void> {
  let isCancelled = false;
  call.onCancel(() => {
    isCancelled = true;
  });
  await wait;
  if (isCancelled) throw cancelledError();
}

/**
 * Wraps the methods in etcd's checks: whether a learner may serve them, and whether there is a leader if the client
 * requires one. In addition, a member with a slow disk sends Keelson's clients elsewhere.
 */
export function admitted(
  methods: readonly BoundMethod[],
  member: Member,
  { requireLeader, clock }: { readonly requireLeader: RequireLeader; readonly clock: Clock },
): readonly BoundMethod[] {
  const detour = new DiskDetour(clock);
  const check: Guard["check"] = (call, { name, kind }, { isServedByLearner }) => {
    if (!isServedByLearner && member.isLearner) throw new RpcError(...LEARNER);
    if (requiresLeader(call) && member.leader === 0n) throw requireLeader.refusal(call);
    const { trouble } = member.disk;
    if (trouble === undefined) return detour.end();
    if (isServedByLearner || NEED_NO_DISK.includes(name)) return;
    if (kind === "unary" && isFromKeelson(call) && detour.refuses(call.client)) throw new RpcError(...NOT_CAPABLE);
  };
  return methods.map((method) =>
    method.service === "grpc.health.v1.Health" ? method : guarded(method, { check, requireLeader }),
  );
}

interface Guard {
  /** Throws RpcError. */
  readonly check: (call: Call, method: BoundMethod, options: { readonly isServedByLearner: boolean }) => void;
  readonly requireLeader: RequireLeader;
}

function guarded(method: BoundMethod, { check, requireLeader }: Guard): BoundMethod {
  switch (method.kind) {
    case "unary": {
      const handle: typeof method.handle = (request, call) => {
        const begin = () => {
          check(call, method, { isServedByLearner: isServedByLearner(method, request) });
          return method.handle(request, call);
        };
        return requireLeader.beforeUnary(call)?.then(begin) ?? begin();
      };
      return { ...method, handle };
    }
    case "server_stream": {
      const handle: typeof method.handle = (request, responses, call) => {
        const begin = () => {
          check(call, method, { isServedByLearner: method.name === "Snapshot" });
          return requireLeader.run(call, (watched) => method.handle(request, responses, watched));
        };
        return requireLeader.beforeStream(call)?.then(begin) ?? begin();
      };
      return { ...method, handle };
    }
    default: {
      const handle: typeof method.handle = (requests, responses, call) => {
        const begin = () => {
          check(call, method, { isServedByLearner: false });
          return requireLeader.run(call, (watched) => method.handle(requests, responses, watched));
        };
        return requireLeader.beforeStream(call)?.then(begin) ?? begin();
      };
      return { ...method, handle };
    }
  }
}

function isServedByLearner({ name }: BoundMethod, request: object): boolean {
  return name === "Status" || (name === "Range" && "serializable" in request && request.serializable === true);
}

/**
 * The handling of calls with the `hasleader` header while the member has no leader.
 *
 * etcd's Go client abandons a watch or a lease permanently when its stream is refused with "no leader". If leader 1
 * crashes, the client moves its streams to member 2 within milliseconds. In etcd, 2 still trusts the dead leader then,
 * and accepts them. Here, 2 has already noticed the crash. So new streams wait for the election, and open ones
 * continue. Both are refused once there has been no leader for `streamsWithoutLeaderMs`.
 *
 * Unary calls, and the streams of Keelson's client, are refused immediately: that is how a client leaves a partitioned
 * member. They wait only for a member's first leader, since etcd answers no call until then. For the same reason, the
 * Go client's watches survive a restart of all of etcd's members, however long it takes. So a member that has had no
 * leader yet refuses them with a text that makes the client retry.
 */
export class RequireLeader {
  private readonly clock: Clock;
  private readonly stopListening: () => void;
  private readonly waitMs: number;
  private readonly streams = new OpenStreams();
  /** Defined from the loss of the leader until there is a new one, or until the wait is over. */
  private election: Election | undefined;
  private hasHadLeader: boolean;

  constructor(member: Member, { host, streamsWithoutLeaderMs }: ApiContext) {
    this.clock = host.clock;
    this.waitMs = streamsWithoutLeaderMs;
    this.hasHadLeader = member.leader !== 0n;
    if (member.leader === 0n) this.beginWait();
    this.stopListening = member.onLeaderChange((leader) => {
      this.endWait();
      if (leader === 0n) this.beginWait();
      else this.hasHadLeader = true;
    });
  }

  /** Leaves no timer behind. */
  close(): void {
    this.stopListening();
    this.endWait();
  }

  /** Resolves when the call may be checked. Undefined: it needn't wait. */
  beforeUnary(call: Call): Promise<void> | undefined {
    return !this.hasHadLeader && requiresLeader(call) ? this.election?.over.promise : undefined;
  }

  /** The same for a stream. */
  beforeStream(call: Call): Promise<void> | undefined {
    if (isFromKeelson(call)) return this.beforeUnary(call);
    return requiresLeader(call) ? this.election?.over.promise : undefined;
  }

  /** The error for a call that finds no leader, after any wait. */
  refusal(call: Call): RpcError {
    return !this.hasHadLeader && isFromGoClient(call) ? new RpcError(...NO_LEADER_YET) : new RpcError(...NO_LEADER);
  }

  /**
   * Runs a stream's handler. If the leader stays lost, the handler sees a cancelled call, and the client gets "no
   * leader".
   */
  run(call: Call, handle: (call: Call) => Promise<void>): Promise<void> {
    return requiresLeader(call) ? this.streams.run(call, handle) : handle(call);
  }

  private beginWait(): void {
    const giveUp = (): void => {
      this.endWait();
      this.streams.end(() => new RpcError(...NO_LEADER));
    };
    this.election = { over: Promise.withResolvers(), timer: this.clock.after(this.waitMs, giveUp) };
  }

  private endWait(): void {
    this.election?.timer.cancel();
    this.election?.over.resolve();
    this.election = undefined;
  }
}

interface Election {
  readonly over: PromiseWithResolvers<void>;
  readonly timer: Timer;
}
