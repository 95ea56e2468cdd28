// The checks before every handler, like etcd's interceptors.
import type { Member } from "./member.ts";
import type { ApiOptions } from "./options.ts";
import { RpcError } from "./rpc-error.ts";
import type { BoundMethod, Call } from "./service.ts";

const NO_LEADER = ["unavailable", "etcdserver: no leader"] as const;
const CLIENT_LIKES_A_LEADER = "hasleader";

/**
 * The only refusal after which etcd's clients send a write to another member. The code is that of 3.5; 3.6 answers FAILED_PRECONDITION, and
 * they give up.
 */
const LEARNER = ["unavailable", "etcdserver: rpc not supported for learner"] as const;
/** For Keelson's client, which takes the learner's refusal as final if it has one endpoint. Every release of it retries after this one. */
const NOT_CAPABLE = ["unavailable", "etcdserver: not capable"] as const;

/** Resolves when the member has caught up for the first time. Rejects with RpcError if that takes long: the call was not carried out. */
export async function requireCaughtUp(member: Member, call: Call): Promise<void> {
  let isCancelled = false;
  call.onCancel(() => {
    isCancelled = true;
  });
  await member.awaitCatchUp();
  if (isCancelled) throw new RpcError("cancelled", "context canceled");
  if (!member.isCatchingUp) return;
  if (wantsLeader(call) && member.leader === 0n) throw new RpcError(...NO_LEADER);
  throw call.metadata("user-agent") === "keelson" ? new RpcError(...NOT_CAPABLE) : new RpcError(...LEARNER);
}

/** Adds etcd's checks to the methods: whether a learner serves them, and whether there is a leader if the client demands one. */
export function admitted(
  methods: readonly BoundMethod[],
  { member, ...options }: { readonly member: Member } & ApiOptions,
): readonly BoundMethod[] {
  const streams = new StreamsWithLeader(member, options);
  const firstLeader = new FirstLeader(member, options);
  const check = (call: Call, { isServedByLearner }: { readonly isServedByLearner: boolean }): void => {
    if (!isServedByLearner && member.isLearner) throw new RpcError(...LEARNER);
    if (wantsLeader(call) && member.leader === 0n) throw new RpcError(...NO_LEADER);
  };
  return methods.map((method) =>
    method.service === "grpc.health.v1.Health" ? method : guarded(method, { check, streams, firstLeader }),
  );
}

interface Guard {
  /** Throws RpcError. */
  readonly check: (call: Call, options: { readonly isServedByLearner: boolean }) => void;
  readonly streams: StreamsWithLeader;
  readonly firstLeader: FirstLeader;
}

function guarded(method: BoundMethod, { check, streams, firstLeader }: Guard): BoundMethod {
  switch (method.kind) {
    case "unary": {
      const handle: typeof method.handle = (request, call) => {
        const begin = () => {
          check(call, { isServedByLearner: isServedByLearner(method, request) });
          return method.handle(request, call);
        };
        return firstLeader.found(call)?.then(begin) ?? begin();
      };
      return { ...method, handle };
    }
    case "server_stream": {
      const handle: typeof method.handle = (request, responses, call) => {
        const begin = () => {
          check(call, { isServedByLearner: method.name === "Snapshot" });
          return streams.run(call, (watched) => method.handle(request, responses, watched));
        };
        return firstLeader.found(call)?.then(begin) ?? begin();
      };
      return { ...method, handle };
    }
    default: {
      const handle: typeof method.handle = (requests, responses, call) => {
        const begin = () => {
          check(call, { isServedByLearner: false });
          return streams.run(call, (watched) => method.handle(requests, responses, watched));
        };
        return firstLeader.found(call)?.then(begin) ?? begin();
      };
      return { ...method, handle };
    }
  }
}

function isServedByLearner({ name }: BoundMethod, request: object): boolean {
  return name === "Status" || (name === "Range" && "serializable" in request && request.serializable === true);
}

function wantsLeader(call: Call): boolean {
  return call.metadata(CLIENT_LIKES_A_LEADER) === "true";
}

/**
 * A member that starts lets the calls that demand a leader wait until it has found one, so that the watches of Kubernetes survive its restart. (etcd
 * answers nobody until then.)
 */
class FirstLeader {
  #found: Promise<void> | undefined;

  constructor(member: Member, { streamsWithoutLeaderMs }: Pick<ApiOptions, "streamsWithoutLeaderMs">) {
    if (member.leader !== 0n) return;
    this.#found = new Promise((resolve) => {
      const begin = (): void => {
        clearTimeout(timer);
        stopListening();
        this.#found = undefined;
        resolve();
      };
      const timer = setTimeout(begin, streamsWithoutLeaderMs).unref();
      const stopListening = member.onLeaderChange(begin);
    });
  }

  /** Undefined: the call needn't wait. */
  found(call: Call): Promise<void> | undefined {
    return wantsLeader(call) ? this.#found : undefined;
  }
}

/** Ends the streams of clients that demand a leader when there has been none for a while. */
class StreamsWithLeader {
  readonly #open = new Set<() => void>();

  constructor(member: Member, { streamsWithoutLeaderMs }: Pick<ApiOptions, "streamsWithoutLeaderMs">) {
    let timer: NodeJS.Timeout | undefined;
    member.onLeaderChange((leader) => {
      clearTimeout(timer);
      if (leader !== 0n) return;
      timer = setTimeout(() => {
        for (const end of [...this.#open]) end();
      }, streamsWithoutLeaderMs);
      timer.unref();
    });
  }

  /** Runs a handler. If its stream must end, the handler sees a cancelled call, and the client the reason. */
  run(call: Call, handle: (call: Call) => Promise<void>): Promise<void> {
    if (!wantsLeader(call)) return handle(call);
    const listeners: (() => void)[] = [];
    const cancel = (): void => {
      for (const listener of listeners.splice(0)) listener();
    };
    call.onCancel(cancel);
    const watched: Call = {
      requestBytes: call.requestBytes,
      signer: call.signer,
      client: call.client,
      certificateUser: () => call.certificateUser?.(),
      metadata: (name) => call.metadata(name),
      onCancel: (listener) => void listeners.push(listener),
    };
    return new Promise((resolve, reject) => {
      const end = (): void => {
        reject(new RpcError(...NO_LEADER));
        cancel();
      };
      this.#open.add(end);
      handle(watched)
        .then(resolve, reject)
        .finally(() => this.#open.delete(end));
    });
  }
}
