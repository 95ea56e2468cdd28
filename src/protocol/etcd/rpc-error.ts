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

/** A request was rejected, or its outcome is unknown. `message` is etcd's exact text ("etcdserver: key not found"). */
export class RpcError extends Error {
  override readonly name: string = "RpcError";
  readonly code: RpcCode;
  /** A description of the failed call for logs, such as `Put "greeting"`. Only the client sets it. */
  declare call?: string;
  /** Advice on an exceeded limit or a timeout in a queue. Only the client sets it, and also adds it to `stack`. */
  declare advice?: string;

  constructor(code: RpcCode, message: string) {
    super(message);
    this.code = code;
  }

  /** The numeric gRPC status code. */
  get status(): number {
    return RPC_CODES[this.code];
  }
}
