// The error class of the API: a gRPC status code and the text that clients match.

/** The gRPC status codes that etcd uses. */
export const RPC_CODES = {
  cancelled: 1,
  unknown: 2,
  "invalid-argument": 3,
  "deadline-exceeded": 4,
  "not-found": 5,
  "permission-denied": 7,
  "resource-exhausted": 8,
  "failed-precondition": 9,
  "out-of-range": 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  "data-loss": 15,
  unauthenticated: 16,
} as const;

export type RpcCode = keyof typeof RPC_CODES;

/** A refusal, or an unknown outcome. `message` is etcd's exact text ("etcdserver: key not found"). */
export class RpcError extends Error {
  override readonly name: string = "RpcError";
  readonly code: RpcCode;
  /** In the client, the call, for logs, such as `Put "greeting"`. */
  declare call?: string;
  /** In the client, what to do about an exceeded limit or a timeout in a queue. The stack has it too. */
  declare advice?: string;

  constructor(code: RpcCode, message: string) {
    super(message);
    this.code = code;
  }

  /** The number of the code on the wire. */
  get status(): number {
    return RPC_CODES[this.code];
  }
}
