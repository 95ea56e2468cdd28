// The operations on one key, as an interface that each client library implements.

export type Request =
  | { readonly kind: "get"; readonly key: string }
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  /** A transaction that also puts the marker. */
  | { readonly kind: "delete"; readonly key: string; readonly marker: { readonly key: string; readonly value: string } }
  /** A transaction that puts `to` if the key has the value `from` (null: absent), and reads it otherwise. */
  | { readonly kind: "cas"; readonly key: string; readonly from: string | null; readonly to: string };

export interface Response {
  readonly revision: number;
  /** The value that a get or a refused cas read; null if the key is absent. */
  readonly found?: string | null;
}

export interface CallerOptions {
  readonly urls: readonly string[];
  /** The position of the member to try first, modulo their number. */
  readonly first: number;
  readonly timeoutMs: number;
}

/** Sends one request at a time. */
export interface Caller {
  /** Precedes each call. False: there is no connection, try again. */
  connect(): Promise<boolean>;
  /** Undefined: it failed, and a write may or may not have been applied. */
  call(request: Request): Promise<Response | undefined>;
  close(): void | Promise<void>;
}
