// The operations on one key, as an interface that each client library implements.

export type Request =
  | { readonly kind: "get"; readonly key: string }
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  /** Deletes the key and puts the marker in one transaction, so that the deletion can be identified in the history. */
  | { readonly kind: "delete"; readonly key: string; readonly marker: { readonly key: string; readonly value: string } }
  /** A transaction that puts `to` if the key has the value `from` (null: absent), and reads it otherwise. */
  | { readonly kind: "cas"; readonly key: string; readonly from: string | null; readonly to: string };

export interface Response {
  readonly revision: number;
  /** The value read by a get or by a failed compare-and-set, or null if the key is absent. */
  readonly found?: string | null;
}

export interface CallerOptions {
  readonly urls: readonly string[];
  /** The index in `urls` of the member to try first. It wraps around. */
  readonly first: number;
  readonly timeoutMs: number;
}

/** Sends one request at a time. */
export interface Caller {
  /** Must be called before each request. Returns false if there is no connection yet and the caller should retry. */
  connect(): Promise<boolean>;
  /** Returns undefined if the request failed, in which case a write may or may not have been applied. */
  call(request: Request): Promise<Response | undefined>;
  close(): void | Promise<void>;
}
