// A watch stream with many short-lived watchers, whose responses are compared with the model's history.
import type { KeyEvent, WatchRequest, WatchResponse, WatchStream } from "../../../db/mvcc/index.ts";
import type { MemberIncarnation, SimulatedMember } from "../database/member.ts";
import { violated } from "../invariants/ground-truth.ts";
import { requireAnswer } from "../invariants/model-difference.ts";
import { covers } from "../model/key-ranges.ts";
import type { ModelLog } from "../model/model-log.ts";

/** The number of times that a watcher requests progress and drains the stream. In between, the stream may fill up. */
const POLLS = 3;

interface Watcher {
  readonly request: WatchRequest;
  /** The next revision that the watcher expects. */
  next: number;
}

export class CheckedStream {
  readonly #log: ModelLog;
  readonly #member: SimulatedMember;
  readonly #running: MemberIncarnation;
  readonly #stream: WatchStream;
  readonly #watchers = new Map<number, Watcher>();

  constructor(
    log: ModelLog,
    { member, running }: { readonly member: SimulatedMember; readonly running: MemberIncarnation },
  ) {
    this.#log = log;
    this.#member = member;
    this.#running = running;
    this.#stream = running.replica.watchable.openStream();
  }

  /** Adds a watcher, and cancels it after `forMs`. Throws RuleBroken. */
  watch(request: WatchRequest, forMs: number): void {
    // A pending response may cancel a watcher, and free its ID.
    if (request.watchId !== undefined) this.#drainResponses();
    const { revision } = this.#state;
    const refused = this.#expectedRefusal(request);
    const created = this.#stream.watch(request);
    const watchId = request.watchId ?? ("watchId" in created ? created.watchId : 0);
    requireAnswer(
      `${this.#member.id}, a new watcher`,
      created,
      refused === undefined ? { watchId, revision } : { refused },
    );
    if (refused !== undefined) return;
    if (this.#watchers.has(watchId)) this.#drainResponses();
    if (this.#watchers.has(watchId)) this.#throwViolation(watchId, "is created twice");
    const watcher = { request, next: request.startRevision || revision + 1 };
    this.#watchers.set(watchId, watcher);
    for (let poll = 1; poll <= POLLS; poll++) {
      this.#member.runAfter(this.#running, (poll * forMs) / POLLS, () => {
        if (this.#watchers.get(watchId) !== watcher) return;
        this.#stream.progress(watchId);
        this.#drainResponses();
      });
    }
    // Cancel some time after the last poll, so that responses may still be queued.
    this.#member.runAfter(this.#running, forMs + forMs / POLLS, () => {
      if (this.#watchers.get(watchId) === watcher && this.#stream.cancel(watchId)) this.#watchers.delete(watchId);
    });
  }

  get #state() {
    return this.#log.at(this.#running.replica.appliedIndex).state;
  }

  #expectedRefusal(request: WatchRequest): string | undefined {
    if (!covers(request, request.key)) return "empty-range";
    if (request.watchId !== undefined && this.#watchers.has(request.watchId)) return "duplicate-watch-id";
    return (request.startRevision ?? 0) < 0 ? "compacted" : undefined;
  }

  #drainResponses(): void {
    for (const response of this.#stream.take()) {
      const watcher = this.#watchers.get(response.watchId);
      if (watcher === undefined) this.#throwViolation(response.watchId, `received ${response.type} after cancellation`);
      this.#check(watcher, response);
    }
  }

  #check(watcher: Watcher, response: WatchResponse): void {
    const { watchId } = response;
    const { next, request } = watcher;
    const { revision, compactRevision } = this.#state;
    if (response.type === "compacted") {
      const isJustified = next < response.compactRevision && response.compactRevision <= compactRevision;
      if (!isJustified)
        this.#throwViolation(
          watchId,
          `at revision ${next} was wrongly cancelled by compaction at ${response.compactRevision}`,
        );
      this.#watchers.delete(watchId);
      return;
    }
    const isInOrder =
      response.revision >= next - (response.type === "progress" ? 1 : 0) && response.revision <= revision;
    if (!isInOrder)
      this.#throwViolation(watchId, `expected revision ${next}, but got ${response.type} at ${response.revision}`);
    watcher.next = response.revision + 1;
    const found = response.type === "events" ? response.events : [];
    const expected = this.#log.history.changes
      .filter(({ main, event }) => next <= main && main <= response.revision && matchesWatch(request, event))
      .map(({ main, event }, at) => {
        // The previous version may have been compacted before the response was made.
        const isPrevCompacted = main - 1 < compactRevision && found[at]?.prevKv === undefined;
        // As in etcd, a key that one transaction deletes and creates again has no previous version.
        const isCreated = event.kv.createRevision === main;
        const [prevKv] =
          request.prevKv === true && !isPrevCompacted && !isCreated
            ? this.#log.history.visibleAt(main - 1, { key: event.kv.key })
            : [];
        return { ...event, prevKv };
      });
    requireAnswer(
      `${this.#member.id}, watcher ${watchId} from revision ${next} to ${response.revision}`,
      found,
      expected,
    );
  }

  #throwViolation(watchId: number, what: string): never {
    violated("a watcher sees everything, once and in order", `at ${this.#member.id}, watcher ${watchId} ${what}`);
  }
}

function matchesWatch(request: WatchRequest, { type, kv }: KeyEvent): boolean {
  return covers(request, kv.key) && (type === "put" ? request.noPut : request.noDelete) !== true;
}
