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
import { ALL_KEYS, isSameKv, type Ledger, lineOfKv } from "../invariants/ledger.ts";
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
  readonly #previous: { readonly event: WatcherEvent; readonly isGone: boolean }[] = [];
  #next = 2;
  /** The revision ranges that were compacted before the watcher received them. */
  readonly #gaps: { readonly from: number; readonly to: number }[] = [];
  #stream: WatchStream | undefined;
  /** The store with which the watcher is synced. Cleared when the stream's buffer fills up. */
  #keptUpWith: Store | undefined;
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
    return this.#next > revision;
  }

  /** Resumes at this member, if it is running. */
  open(member: SimulatedMember): void {
    const { running } = member;
    if (running === undefined) return;
    if (this.#process !== undefined) this.#coverage.note("watcher resumed at another member");
    this.#stream?.close();
    this.#keptUpWith = undefined;
    this.#member = member;
    this.#process = running;
    this.#stream = running.replica.watchable.openStream();
    this.#stream.watch({ ...this.#request, startRevision: this.#next });
  }

  /** Consumes the pending responses. */
  take(): void {
    const [stream, running] = [this.#stream, this.#process];
    if (stream === undefined || running === undefined || !this.isConnected) return;
    const { store } = running.replica.watchable;
    // Requested first: a progress notification must follow all events that it covers.
    if (stream.progress()) this.#keptUpWith = store;
    if (!stream.writable) this.#keptUpWith = undefined;
    const { compactRevision } = store;
    for (const response of stream.take()) {
      if (response.type === "compacted") {
        if (this.#keptUpWith === store)
          violated("compaction ends no watcher that keeps up", `${this.#name} was cancelled at revision ${this.#next}`);
        this.#skip(response.compactRevision);
        return;
      }
      if (response.revision < this.#next - (response.type === "progress" ? 1 : 0)) {
        missed(
          `the watcher got ${response.type} at revision ${response.revision}, but expected ${this.#next} or later`,
        );
      }
      // Resuming after this revision must miss nothing.
      this.#next = response.revision + 1;
      if (response.type === "progress") {
        this.#coverage.note("progress of a watcher");
        continue;
      }
      this.#coverage.note("event watched", response.events.length);
      if (this.#member !== undefined)
        this.#traceObservation(this.#member, () => `${this.#name} sees ${textOf(response.events)}`);
      for (const event of response.events) {
        this.#events.push(line(response.revision, event.type, event.kv));
        const isGone = event.kv.modRevision - 1 < compactRevision;
        if (this.#request.prevKv === true) this.#previous.push({ event, isGone });
      }
    }
  }

  /**
   * Checks that the watcher received every matching, uncompacted event once and in order, with the correct previous
   * version. Throws RuleBroken.
   */
  judge(): void {
    const expected: EventLine[] = [];
    for (let revision = 2; revision < this.#ledger.next; revision++) {
      if (this.#gaps.some(({ from, to }) => from <= revision && revision < to)) continue;
      for (const event of this.#ledger.at(revision)) {
        if (this.#wants(event)) expected.push(line(revision, event.type, event.kv));
      }
    }
    const wrong = expected.findIndex((event, at) => event !== this.#events[at]);
    if (wrong >= 0)
      missed(`expected the watch event "${expected[wrong]}", but got "${this.#events[wrong] ?? "nothing"}"`);
    if (this.#events.length > expected.length) {
      missed(`the watcher received "${this.#events[expected.length]}", which never happened`);
    }
    for (const each of this.#previous) this.#requirePrevious(each);
  }

  #wants({ type, kv }: KeyEvent): boolean {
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
    const [expected, found] = [before, prevKv].map((version) => version && lineOfKv(version));
    const detail = `the event for ${lineOfKv(kv)} has prevKv ${found ?? "none"}, expected ${expected ?? "none"}`;
    violated("a watcher is told the version before", detail);
  }

  /** The next revision was compacted: records the gap, and resumes at the oldest one left. */
  #skip(compactRevision: number): void {
    if (compactRevision <= this.#next) missed("the watch was cancelled although its next revision was not compacted");
    this.#coverage.note("watcher ended by compaction");
    this.#gaps.push({ from: this.#next, to: compactRevision });
    this.#next = compactRevision;
    this.#stream?.watch({ ...this.#request, startRevision: this.#next });
  }
}

function textOf(events: readonly WatcherEvent[]): string {
  return events
    .map(({ type, kv }) =>
      type === "put" ? `${decodeText(kv.key)}=${decodeText(kv.value)}` : `no ${decodeText(kv.key)}`,
    )
    .join(", ");
}

function missed(what: string): never {
  violated("a watcher sees everything, once and in order", what);
}

function line(revision: number, type: string, kv: StoredKeyValue): EventLine {
  return `${revision} ${type} ${lineOfKv(kv)}`;
}
