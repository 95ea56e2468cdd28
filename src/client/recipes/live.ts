// A map that follows the keys under a prefix: one read, then a watch from the next revision.
//
// The invariant: whenever the program runs, the map equals the prefix at `revision`. So the keys of a read or a
// revision are first parsed on the side, in chunks. Then they become visible in one synchronous step.
import { isUtf8 } from "node:buffer";
import { inspect } from "node:util";
import { LinkedAbort, UNNEEDED } from "../abort.ts";
import { checkOptions, checkValue, is } from "../arguments.ts";
import { CompactedError, isOutage } from "../errors.ts";
import { type KeyValue, toBytes, toText } from "../kv/key-value.ts";
import { performance, setImmediate } from "../real-time.ts";
import type { WatchEvent, Watcher } from "../watch/watch.ts";
import { readPrefix } from "./read-prefix.ts";
import type { RecipeClient } from "./recipe-client.ts";
import { retryThroughOutages } from "./retry.ts";

export interface LiveOptions<T> {
  /** Converts each value. If it throws, the key moves to `invalid`. Default: values are text. */
  readonly parse?: ((text: string) => T) | undefined;
  /** Cancels the first read. Later it stops the updates, as disposal does. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The keys under a prefix, without that prefix and in no particular order. It may lag, even behind the program's own
 * writes.
 */
export interface Live<T = string> extends ReadonlyMap<string, T>, AsyncDisposable {
  /** The map equals the prefix at this revision. It decreases only if the cluster is restored from a backup. */
  readonly revision: number;
  /**
   * False once the client has noticed an outage, until updates resume; also after they have stopped. The map keeps its
   * content.
   */
  readonly isConnected: boolean;
  /** The keys whose value `parse` rejects, with its error. They aren't in the map. */
  readonly invalid: ReadonlyMap<string, unknown>;
  /**
   * Aborted with the error that has stopped the updates, such as a revoked permission. Not aborted by disposal or
   * `client.close()`.
   */
  readonly failed: AbortSignal;
  /**
   * Calls `listener` after each change, with the keys concerned. Its errors become process warnings. Returns the
   * function that removes it.
   * @throws TypeError if `listener` is no function.
   */
  onChange(listener: (keys: readonly string[]) => void): () => void;
}

type Entry<T> = { readonly text: string } & ({ readonly value: T } | { readonly error: unknown });

/** How long parsing may occupy the event loop at a time. */
const CHUNK_MS = 5;

export class LiveMap<T> implements Live<T> {
  readonly #client: RecipeClient;
  readonly #prefix: string;
  readonly #prefixBytes: number;
  readonly #parse: (text: string) => T;
  readonly #end: LinkedAbort;
  readonly #failure = new AbortController();
  readonly #listeners = new Set<(keys: readonly string[]) => Promise<void>>();
  #content = new Content<T>();
  #revision = 0;
  /** Undefined from the end of one watch until the next read has succeeded. */
  #watcher: Watcher | undefined;

  private constructor(client: RecipeClient, prefix: string, { parse, signal }: LiveOptions<T>) {
    this.#client = client;
    this.#prefix = prefix;
    this.#prefixBytes = toBytes(prefix).length;
    this.#parse = parse ?? ((text) => text as T); // without `parse`, T is string
    this.#end = new LinkedAbort([signal, client.connection.ended]);
  }

  /** See `Client.live`. */
  static async open<T>(client: RecipeClient, prefix: string, options: LiveOptions<T>): Promise<Live<T>> {
    checkValue("client.live", "the prefix", prefix, is.text);
    checkOptions("client.live", options, { parse: is.callback, signal: is.signal });
    const map = new LiveMap(client, prefix, options);
    try {
      await map.#load();
    } catch (error) {
      map.#end.abort(UNNEEDED);
      throw error;
    }
    map.#follow().catch((error: unknown) => map.#fail(error));
    return map;
  }

  get revision(): number {
    return this.#revision;
  }

  get isConnected(): boolean {
    return !this.#end.signal.aborted && this.#watcher?.isInterrupted === false;
  }

  get invalid(): ReadonlyMap<string, unknown> {
    return this.#content.invalid;
  }

  get failed(): AbortSignal {
    return this.#failure.signal;
  }

  onChange(listener: (keys: readonly string[]) => void): () => void {
    checkValue("live.onChange", "the listener", listener, is.callback);
    const call = async (keys: readonly string[]): Promise<void> => listener(keys);
    this.#listeners.add(call);
    return () => void this.#listeners.delete(call);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end.abort(UNNEEDED);
  }

  get size(): number {
    return this.#content.values.size;
  }

  get(key: string): T | undefined {
    return this.#content.values.get(key);
  }

  has(key: string): boolean {
    return this.#content.values.has(key);
  }

  keys(): MapIterator<string> {
    return this.#content.values.keys();
  }

  values(): MapIterator<T> {
    return this.#content.values.values();
  }

  entries(): MapIterator<[string, T]> {
    return this.#content.values.entries();
  }

  [Symbol.iterator](): MapIterator<[string, T]> {
    return this.entries();
  }

  forEach(visit: (value: T, key: string, map: ReadonlyMap<string, T>) => void, thisArg?: unknown): void {
    for (const [key, value] of this) visit.call(thisArg, value, key, this);
  }

  [inspect.custom](): ReadonlyMap<string, T> {
    return this.#content.values;
  }

  /** Applies the watch's events. Reads again if the watch can't continue, or couldn't be created during an outage. */
  async #follow(): Promise<void> {
    for (;;) {
      try {
        for await (const { events } of this.#watcher ?? []) await this.#apply(events);
        return;
      } catch (error) {
        if (!(error instanceof CompactedError) && !isOutage(error)) throw error;
      }
      this.#watcher = undefined;
      await retryThroughOutages(this.#client, this.#end.signal, () => this.#load());
    }
  }

  /** Replaces the content, and starts a watch. Keys are compared by value: a restored cluster reuses revisions. */
  async #load(): Promise<void> {
    const { signal } = this.#end;
    const { kvs, revision } = await readPrefix(this.#client, this.#prefix, signal);
    const [old, content] = [this.#content, new Content<T>()];
    const changed: string[] = [];
    await inChunks(kvs, signal, (kv) => {
      const [key, text] = [this.#keyOf(kv), kv.text];
      const entry = old.entries.get(key);
      if (entry?.text !== text) changed.push(key);
      content.set(key, entry?.text === text ? entry : this.#entryOf(text));
    });
    await inChunks(old.entries.keys(), signal, (key) => {
      if (!content.entries.has(key)) changed.push(key);
    });
    signal.throwIfAborted();
    this.#content = content;
    this.#watcher = this.#client.watch(this.#prefix, { prefix: true, startRevision: revision + 1, signal });
    this.#publish(revision, changed);
  }

  /**
   * Applies one revision at a time. A message's header won't do as the revision: it is ahead of the events while a
   * watch catches up.
   */
  async #apply(events: readonly WatchEvent[]): Promise<void> {
    const staged = new Map<string, Entry<T> | undefined>();
    await inChunks(events.entries(), this.#end.signal, ([at, { type, kv }]) => {
      staged.set(this.#keyOf(kv), type === "put" ? this.#entryOf(kv.text) : undefined);
      if (events[at + 1]?.kv.modRevision === kv.modRevision) return;
      for (const [key, entry] of staged) this.#content.set(key, entry);
      this.#publish(kv.modRevision, [...staged.keys()]);
      staged.clear();
    });
  }

  #publish(revision: number, keys: readonly string[]): void {
    this.#revision = revision;
    if (keys.length === 0) return;
    for (const call of [...this.#listeners]) {
      if (!this.#listeners.has(call)) continue; // removed by an earlier listener
      call(keys).catch((error: unknown) => {
        const message = `client.live: a listener of ${JSON.stringify(this.#prefix)} threw an error`;
        process.emitWarning(message, { type: "KeelsonWarning", detail: inspect(error) });
      });
    }
  }

  #fail(error: unknown): void {
    if (this.#end.signal.aborted) return;
    this.#end.abort(UNNEEDED);
    this.#failure.abort(error);
  }

  /**
   * In a key that isn't UTF-8, the bytes 0x80 to 0xff become U+DC80 to U+DCFF, as in PEP 383. U+FFFD would merge
   * different keys.
   */
  #keyOf(kv: KeyValue): string {
    const bytes = kv.key.subarray(this.#prefixBytes);
    if (isUtf8(bytes)) return toText(bytes);
    return Array.from(bytes, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)).join("");
  }

  #entryOf(text: string): Entry<T> {
    const parse = this.#parse; // so that it doesn't get this map as `this`
    try {
      return { text, value: parse(text) };
    } catch (error) {
      return { text, error };
    }
  }
}

/**
 * Each key of `entries` is in either `values` or `invalid`. An invalid key keeps no older value: a process that started
 * later couldn't know it.
 */
class Content<T> {
  readonly entries = new Map<string, Entry<T>>();
  readonly values = new Map<string, T>();
  readonly invalid = new Map<string, unknown>();

  /** Undefined deletes the key. */
  set(key: string, entry: Entry<T> | undefined): void {
    if (entry === undefined) this.entries.delete(key);
    else this.entries.set(key, entry);
    if (entry !== undefined && "value" in entry) this.values.set(key, entry.value);
    else this.values.delete(key);
    if (entry !== undefined && "error" in entry) this.invalid.set(key, entry.error);
    else this.invalid.delete(key);
  }
}

/** Visits the items, and lets the event loop run between chunks. Rejects as soon as the signal is aborted. */
async function inChunks<T>(items: Iterable<T>, signal: AbortSignal, visit: (item: T) => void): Promise<void> {
  let endMs = performance.now() + CHUNK_MS;
  for (const item of items) {
    if (performance.now() > endMs) {
      await new Promise((resolve) => setImmediate(resolve));
      endMs = performance.now() + CHUNK_MS;
    }
    signal.throwIfAborted();
    visit(item);
  }
}
