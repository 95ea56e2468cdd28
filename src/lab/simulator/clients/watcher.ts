// A simulated watcher. It watches at one member and resumes at another after a crash. It checks that no event is
// missing, duplicated or out of order.
import { decodeText, encodeText } from "../../../base/index.ts";
import type {
  KeyEvent,
  Store,
  StoredKeyValue,
  WatcherEvent,
  WatchRequest,
  WatchStream,
} from "../../../db/mvcc/index.ts";
import type { CoverageCounter } from "../coverage.ts";
import type { MemberIncarnation, SimulatedMember } from "../database/member.ts";
import { violated } from "../invariants/ground-truth.ts";
import { ALL_KEYS, formatKv, isSameKv, type Ledger } from "../invariants/ledger.ts";
import type { Environment } from "../machine/machine.ts";

/** An event formatted as one line: its revision, its type and all key-value fields. */
type EventLine = string;

/** The watch requests in use: all keys, one key, and all keys without deletions. */
const WATCH_REQUESTS: readonly WatchRequest[] = [
  { ...ALL_KEYS, prevKv: true },
  { key: encodeText("k0"), prevKv: true },
  { ...ALL_KEYS, noDelete: true },
];

export class SimulatedWatcher {
  readonly #request: WatchRequest;
  readonly #ledger: Ledger;
  readonly #coverage: CoverageCounter;
  readonly #name: string;
  readonly #traceObservation: Environment["traceObservation"];
  readonly #events: EventLine[] = [];
  /** Events with their previous versions. They are checked at the end, because the ledger may not know them yet. */
  readonly #prevKvChecks: { readonly event: WatcherEvent; readonly isGone: boolean }[] = [];
  #nextRevision = 2;
  /** The revision ranges that were compacted before the watcher received them. */
  readonly #gaps: { readonly from: number; readonly to: number }[] = [];
  #stream: WatchStream | undefined;
  /** The store with which the watcher is synced. Cleared when the stream's buffer fills up. */
  #syncedStore: Store | undefined;
  #member: SimulatedMember | undefined;
  #process: MemberIncarnation | undefined;

  /** `number` selects the watch request. */
  constructor(
    number: number,
    {
      ledger,
      coverage,
      traceObservation,
    }: Pick<Environment, "coverage" | "traceObservation"> & { readonly ledger: Ledger },
  ) {
    this.#name = `w${number + 1}`;
    this.#traceObservation = traceObservation;
    this.#request = WATCH_REQUESTS[number % WATCH_REQUESTS.length] ?? ALL_KEYS;
    this.#ledger = ledger;
    this.#coverage = coverage;
  }

  /** Whether the watched member's process is still running. */
  get isConnected(): boolean {
    return this.#process !== undefined && this.#member?.running === this.#process;
  }

  /** Returns whether all events up to `revision` have arrived. With a small stream buffer, that takes several polls. */
  hasSeen(revision: number): boolean {
    return this.#nextRevision > revision;
  }

  /** Resumes at this member, if it is running. */
  open(member: SimulatedMember): void {
    const { running } = member;
    if (running === undefined) return;
    if (this.#process !== undefined) this.#coverage.increment("watcher resumed at another member");
    this.#stream?.close();
    this.#syncedStore = undefined;
    this.#member = member;
    this.#process = running;
    this.#stream = running.replica.watchable.openStream();
    this.#stream.watch({ ...this.#request, startRevision: this.#nextRevision });
  }

  /** Consumes the pending responses. */
  poll(): void {
    const [stream, running] = [this.#stream, this.#process];
    if (stream === undefined || running === undefined || !this.isConnected) return;
    const { store } = running.replica.watchable;
    // Requested first: a progress notification must follow all events that it covers.
    if (stream.progress()) this.#syncedStore = store;
    if (!stream.writable) this.#syncedStore = undefined;
    const { compactRevision } = store;
    for (const response of stream.take()) {
      if (response.type === "compacted") {
        if (this.#syncedStore === store)
          violated(
            "compaction ends no watcher that keeps up",
            `${this.#name} was cancelled at revision ${this.#nextRevision}`,
          );
        this.#skipCompacted(response.compactRevision);
        return;
      }
      if (response.revision < this.#nextRevision - (response.type === "progress" ? 1 : 0)) {
        throwWatchViolation(
          `the watcher got ${response.type} at revision ${response.revision}, but expected ${this.#nextRevision} or later`,
        );
      }
      // Resuming after this revision must miss nothing.
      this.#nextRevision = response.revision + 1;
      if (response.type === "progress") {
        this.#coverage.increment("progress of a watcher");
        continue;
      }
      this.#coverage.increment("event watched", response.events.length);
      if (this.#member !== undefined)
        this.#traceObservation(this.#member, () => `${this.#name} sees ${describeEvents(response.events)}`);
      for (const event of response.events) {
        this.#events.push(formatEvent(response.revision, event.type, event.kv));
        const isGone = event.kv.modRevision - 1 < compactRevision;
        if (this.#request.prevKv === true) this.#prevKvChecks.push({ event, isGone });
      }
    }
  }

  /**
   * Checks that the watcher received every matching, uncompacted event once and in order, with the correct previous
   * version. Throws RuleBroken.
   */
  checkEvents(): void {
    const expected: EventLine[] = [];
    for (let revision = 2; revision < this.#ledger.nextRevision; revision++) {
      if (this.#gaps.some(({ from, to }) => from <= revision && revision < to)) continue;
      for (const event of this.#ledger.at(revision)) {
        if (this.#matches(event)) expected.push(formatEvent(revision, event.type, event.kv));
      }
    }
    const mismatchIndex = expected.findIndex((event, at) => event !== this.#events[at]);
    if (mismatchIndex >= 0)
      throwWatchViolation(
        `expected the watch event "${expected[mismatchIndex]}", but got "${this.#events[mismatchIndex] ?? "nothing"}"`,
      );
    if (this.#events.length > expected.length) {
      throwWatchViolation(`the watcher received "${this.#events[expected.length]}", which never happened`);
    }
    for (const each of this.#prevKvChecks) this.#requirePrevious(each);
  }

  #matches({ type, kv }: KeyEvent): boolean {
    const { noDelete = false, key, rangeEnd } = this.#request;
    return !(noDelete && type === "delete") && (rangeEnd !== undefined || decodeText(kv.key) === decodeText(key));
  }

  #requirePrevious({
    event: { kv, prevKv },
    isGone,
  }: {
    readonly event: WatcherEvent;
    readonly isGone: boolean;
  }): void {
    // As in etcd, a key that one transaction deletes and creates again has no previous version.
    const isCreated = kv.createRevision === kv.modRevision;
    const before = isCreated ? undefined : this.#ledger.versionOf(decodeText(kv.key), kv.modRevision - 1);
    if (prevKv === undefined ? before === undefined || isGone : before !== undefined && isSameKv(before, prevKv))
      return;
    const [expected, found] = [before, prevKv].map((version) => version && formatKv(version));
    const detail = `the event for ${formatKv(kv)} has prevKv ${found ?? "none"}, expected ${expected ?? "none"}`;
    violated("a watcher is told the version before", detail);
  }

  /** The next revision was compacted: records the gap, and resumes at the oldest one left. */
  #skipCompacted(compactRevision: number): void {
    if (compactRevision <= this.#nextRevision)
      throwWatchViolation("the watch was cancelled although its next revision was not compacted");
    this.#coverage.increment("watcher ended by compaction");
    this.#gaps.push({ from: this.#nextRevision, to: compactRevision });
    this.#nextRevision = compactRevision;
    this.#stream?.watch({ ...this.#request, startRevision: this.#nextRevision });
  }
}

function describeEvents(events: readonly WatcherEvent[]): string {
  return events
    .map(({ type, kv }) =>
      type === "put" ? `${decodeText(kv.key)}=${decodeText(kv.value)}` : `no ${decodeText(kv.key)}`,
    )
    .join(", ");
}

function throwWatchViolation(what: string): never {
  violated("a watcher sees everything, once and in order", what);
}

function formatEvent(revision: number, type: string, kv: StoredKeyValue): EventLine {
  return `${revision} ${type} ${formatKv(kv)}`;
}
