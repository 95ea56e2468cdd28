// The page's calls to the member that serves it: the JSON gateway, and the status of the cluster.
import type { ClusterStatus, LeaseOverview, Rights } from "../../src/server/ui/status.ts";
import { type Bytes, fromBase64, toBase64 } from "./bytes.ts";

/** See src/protocol/etcd/error-texts.ts. */
const WAS_APPLIED = "the request was carried out";
/** The errors with a 5xx status after which a write has certainly not been applied. */
const REJECTED_BEFORE_PROPOSAL =
  /no leader|unhealthy cluster|not enough started members|not supported for learner|not capable/;

/** The member rejected the call, or is unreachable. */
export class CallError extends Error {
  /** The HTTP status, or 0 if the member did not respond. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }

  /** Whether a write that ended with this error may have taken effect. In doubt, as with a proxy's error, it may. */
  get isIndeterminate(): boolean {
    if (this.message.startsWith(WAS_APPLIED)) return true;
    const isInterrupted = this.status === 0 || this.status === 408 || this.status >= 500;
    return isInterrupted && !REJECTED_BEFORE_PROPOSAL.test(this.message);
  }

  /** The user has to sign in, or to sign in again. */
  get isSignedOut(): boolean {
    return this.status === 401 || /user name is empty|invalid auth token/.test(this.message);
  }
}

/** A larger response is abandoned: a page of keys may have values of a megabyte each. */
const ANSWER_BYTES_MAX = 8_000_000;
const STATUS_TIMEOUT_MS = 2500;
/** Longer than a member's own request timeout, which is 7 seconds by default. */
const CALL_TIMEOUT_MS = 15_000;
/** The maximum number of lease TTLs per request. See src/server/ui/serve-ui.ts. */
const LEASE_TTLS_MAX = 300;

export interface KeyValue {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The lease ID in decimal, or "0" for no lease. */
  readonly lease: string;
}

/** The gateway's encoding: 64-bit numbers are strings, and zero fields are omitted. */
interface JsonKeyValue {
  readonly key?: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
  readonly version?: string;
  readonly lease?: string;
}

export interface JsonRange {
  readonly header?: { readonly revision?: string };
  readonly kvs?: readonly JsonKeyValue[];
  readonly count?: string;
}

/** A message of a watch. */
export interface WatchResult {
  readonly header?: { readonly revision?: string };
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly compact_revision?: string;
  readonly events?: readonly { readonly type?: "DELETE"; readonly kv?: JsonKeyValue }[];
}

export function decodeKeyValue(kv: JsonKeyValue): KeyValue {
  return {
    key: fromBase64(kv.key),
    value: fromBase64(kv.value),
    createRevision: Number(kv.create_revision ?? 0),
    modRevision: Number(kv.mod_revision ?? 0),
    version: Number(kv.version ?? 0),
    lease: kv.lease ?? "0",
  };
}

export interface RangeResult {
  readonly kvs: readonly KeyValue[];
  /** The number of keys in the whole range. */
  readonly count: number;
  readonly revision: number;
}

export interface RangeQuery {
  readonly from: Bytes;
  /** The exclusive end of the range. If omitted, only the key `from` is read. */
  readonly to?: Bytes;
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly revision?: number;
}

/** Sends requests with the signed-in user's token, which is kept only in memory. */
export class MemberCalls {
  #token: string | undefined;
  user: string | undefined;
  /** Changes when one user replaces another. What the page holds for one session must not appear in the next. */
  session = 0;

  async signIn(name: string, password: string): Promise<void> {
    const { token } = await this.call<{ token?: string }>("auth/authenticate", { name, password });
    this.#token = token;
    if (this.user !== undefined && this.user !== name) this.session++;
    this.user = name;
  }

  signOut(): void {
    this.#token = undefined;
    this.user = undefined;
  }

  status(seconds: number): Promise<ClusterStatus> {
    return this.#get(`figures?seconds=${seconds}`, STATUS_TIMEOUT_MS);
  }

  rights(): Promise<Rights> {
    return this.#get("rights", CALL_TIMEOUT_MS);
  }

  /** `leaseIds` lists additional leases whose remaining time is needed, by hexadecimal id. */
  leases(leaseIds: readonly string[]): Promise<LeaseOverview> {
    const query = new URLSearchParams(leaseIds.slice(0, LEASE_TTLS_MAX).map((id): [string, string] => ["time", id]));
    return this.#get(`leases?${query}`, CALL_TIMEOUT_MS);
  }

  /** Downloads a trace of the cluster's last 30 seconds. */
  async trace(): Promise<Blob> {
    return (await fetchOrThrow("last-30-s.jsonl", { headers: this.#headers() })).blob();
  }

  /** Transfers leadership to the member with this decimal ID, and resolves when the transfer is complete. */
  async moveLeader(targetID: string): Promise<void> {
    const headers = { ...this.#headers(), "keelson-forward": "leader" };
    await fetchOrThrow("../v3/maintenance/transfer-leadership", {
      method: "POST",
      headers,
      body: JSON.stringify({ targetID }),
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
  }

  /** POST /v3/PATH. Rejects with CallError, at the latest after CALL_TIMEOUT_MS. */
  async call<Answer>(path: string, request: object = {}): Promise<Answer> {
    return readJson(await this.open(path, request, AbortSignal.timeout(CALL_TIMEOUT_MS)));
  }

  /** Like `call`, but without a timeout, for a response that may be long. */
  open(path: string, request: object, signal?: AbortSignal): Promise<Response> {
    const init = { method: "POST", headers: this.#headers(), body: JSON.stringify(request) };
    return fetchOrThrow(`../v3/${path}`, signal === undefined ? init : { ...init, signal });
  }

  /** A serializable read, which also works without a majority. */
  async range({ from, to, limit, keysOnly, countOnly, revision }: RangeQuery): Promise<RangeResult> {
    const response = await this.open("kv/range", {
      key: toBase64(from === "" ? "\0" : from),
      ...(to !== undefined && { range_end: toBase64(to) }),
      ...(limit !== undefined && { limit }),
      ...(revision !== undefined && { revision }),
      keys_only: keysOnly === true,
      count_only: countOnly === true,
      serializable: true,
    });
    const { header, kvs = [], count = 0 } = await readJson<JsonRange>(response);
    return { kvs: kvs.map(decodeKeyValue), count: Number(count), revision: Number(header?.revision ?? 0) };
  }

  async #get<Answer>(path: string, timeoutMs: number): Promise<Answer> {
    const response = await fetchOrThrow(path, { headers: this.#headers(), signal: AbortSignal.timeout(timeoutMs) });
    return (await response.json().catch(() => Promise.reject(noAnswer()))) as Answer;
  }

  #headers(): Record<string, string> {
    return this.#token === undefined ? {} : { authorization: this.#token };
  }
}

async function fetchOrThrow(path: string, init: RequestInit): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(path, init);
  } catch (error) {
    if (init.signal?.aborted && error instanceof DOMException && error.name === "AbortError") throw error;
    throw noAnswer();
  }
  if (response.ok) return response;
  const text = await response.text().catch(() => response.statusText);
  throw new CallError(response.status, parseErrorMessage(text));
}

function noAnswer(): CallError {
  return new CallError(0, "this member is not responding");
}

/** Extracts the message from an error response. The gateway sends JSON, while other errors are plain text. */
function parseErrorMessage(text: string): string {
  try {
    const { message, error } = JSON.parse(text);
    return message ?? error?.message ?? String(error);
  } catch {
    return text.trim();
  }
}

async function readJson<Answer>(response: Response): Promise<Answer> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const piece of readChunks(response)) {
    text += decoder.decode(piece, { stream: true });
    if (text.length > ANSWER_BYTES_MAX) throw new CallError(413, "the response is too large for the web UI");
  }
  try {
    return JSON.parse(text);
  } catch {
    throw new CallError(502, "the response is incomplete");
  }
}

/** Iterates over a response body, because Safari's streams aren't iterable. Leaving the loop cancels the response. */
async function* readChunks(response: Response): AsyncGenerator<Uint8Array, void, undefined> {
  const reader = response.body?.getReader();
  if (reader === undefined) return;
  try {
    for (;;) {
      const { value, done } = await reader.read().catch(() => Promise.reject(noAnswer()));
      if (done) return;
      yield value;
    }
  } finally {
    void reader.cancel().catch(() => undefined);
  }
}

/** The messages of a stream: each is a line {"result": ...} or {"error": ...}. */
export async function* readResults<Result>(response: Response): AsyncGenerator<Result, void, undefined> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const piece of readChunks(response)) {
    const lines = (rest + decoder.decode(piece, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (line === "") continue;
      const { result, error } = JSON.parse(line);
      if (error !== undefined) throw new CallError(error.http_code ?? 500, error.message ?? String(error));
      yield result;
    }
  }
}
