// One watch stream of a client: its watchers, and the delivery of their events.

import type { MessageInitShape } from "@bufbuild/protobuf";
import { runAllSteps, type Timer, viewOf } from "../../../../base/index.ts";
import {
  type WatchCreateRequest,
  WatchCreateRequest_FilterType,
  type WatchResponseSchema,
} from "../../../../protocol/etcd/proto/index.ts";
import { type AuthRefusal, readAccessOf } from "../../../auth/index.ts";
import {
  ALL_WATCHERS,
  type EventsResponse,
  fragmentResponse,
  isProgressOfAll,
  type WatchCreated,
  type WatchResponse,
  type WatchStream,
} from "../../../mvcc/index.ts";
import { watchRefusalText } from "../../access/authorization.ts";
import { currentPrincipal } from "../../access/caller.ts";
import { DELAY_MS_MAX } from "../../host.ts";
import type { Member } from "../../member.ts";
import { TINY_REQUEST_BYTES, tooManyRequestsError } from "../../memory/index.ts";
import { type ApiContext, OVERHEAD_BYTES } from "../../options.ts";
import { type Call, PreparedSeries, type Responses } from "../../service.ts";
import { type HeaderAt, headerOf } from "../headers.ts";
import { batchResponses, groupIntoSeries } from "./watch-batches.ts";
import { type EventsMessage, eventsMessage, type WatchEncoder, type WatchId, watchIdOf } from "./watch-encoding.ts";

type Message = MessageInitShape<typeof WatchResponseSchema>;

const NO_WATCHER = -1n;
/** A longer event list is encoded over several event loop iterations. */
const EVENTS_AT_ONCE = 500;
const { NOPUT, NODELETE } = WatchCreateRequest_FilterType;

const CREATE_REFUSALS = {
  compacted: "etcdserver: mvcc: required revision has been compacted",
  "duplicate-watch-id": "mvcc: duplicate watch ID provided on the WatchStream",
  "empty-range": "mvcc: watcher range is empty",
} as const;

interface WatcherState {
  /** The client's id of the watcher; the store has its own. */
  readonly id: WatchId;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** The keys that its client must be allowed to read. */
  readonly keyRange: Pick<WatchCreateRequest, "key" | "rangeEnd">;
  /** Nothing was sent since the last progress interval. */
  isIdle: boolean;
}

export interface WatchSessionOptions extends Pick<ApiContext, "host" | "requestBytesMax" | "progressNotifyMs"> {
  readonly encoder: WatchEncoder;
  readonly headerAt: HeaderAt;
  readonly responses: Responses<Message>;
  readonly call: Call;
}

/**
 * Serves the watchers of one stream. Events that the client hasn't read stay in the store, so a slow client needs little
 * memory here.
 */
export class WatchSession {
  private readonly member: Member;
  private readonly options: WatchSessionOptions;
  private readonly stream: WatchStream;
  private readonly byStoreId = new Map<number, WatcherState>();
  private readonly storeIds = new Map<bigint, number>();
  /** The responses that were taken from the stream and not sent yet, in reverse order. */
  private unsent: (readonly EventsResponse[] | WatchResponse)[] = [];
  private nextId = 0n;
  private flushing = false;
  private closed = false;
  private progressTimer: Timer | undefined;
  private readonly stopListening: () => void;

  constructor(member: Member, options: WatchSessionOptions) {
    this.member = member;
    this.options = options;
    this.stream = member.watchable.openStream({
      onResponses: () => void this.flush(),
      encode: (events) => runAllSteps(options.encoder.encodeChunks(events)),
      memory: options.call.memory,
    });
    this.stopListening = member.onUsersChange(() => this.cancelUnauthorizedWatchers());
  }

  /** Ends the session when the call is cancelled, and then resolves. */
  closeOnCancel(call: Call): Promise<void> {
    return new Promise((resolve) => {
      call.onCancel(() => {
        this.closed = true;
        this.stream.close();
        this.progressTimer?.cancel();
        this.stopListening();
        resolve();
      });
    });
  }

  create(request: WatchCreateRequest): void {
    if (this.closed) return;
    const refusal = this.checkReadPermission(request); // later permission changes are handled by cancelUnauthorizedWatchers
    if (refusal !== undefined) return this.refuse(watchRefusalText(refusal));
    const { watchId, startRevision, filters, prevKv } = request;
    // Copies, because the originals are views of the whole message.
    const [key, rangeEnd] = [new Uint8Array(request.key), new Uint8Array(request.rangeEnd)];
    const keyBytes = retainedBytesOf({ key, rangeEnd });
    const { memory } = this.options.call;
    const watcher = this.stream.watch({
      key,
      rangeEnd,
      startRevision: Number(startRevision),
      prevKv,
      noPut: filters.includes(NOPUT),
      noDelete: filters.includes(NODELETE),
    });
    // As in etcd, an empty range is reported before a duplicate id.
    const created = "refused" in watcher || !this.isTaken(watchId) ? watcher : this.refuseDuplicate(watcher.watchId);
    if ("refused" in created) return this.refuse(CREATE_REFUSALS[created.refused as keyof typeof CREATE_REFUSALS]);
    if (memory?.admitRequest(keyBytes) === false) {
      this.stream.cancel(created.watchId);
      return this.refuse(tooManyRequestsError().message);
    }
    const id = watchId !== 0n ? watchId : this.allocateWatchId();
    if (startRevision > 0n && startRevision <= created.revision)
      this.unsent = this.unsent.filter((next) => !("type" in next && isProgressOfAll(next)));
    const { fragment, progressNotify } = request;
    this.byStoreId.set(created.watchId, {
      id: watchIdOf(id),
      fragment,
      progressNotify,
      keyRange: { key, rangeEnd },
      isIdle: true,
    });
    this.storeIds.set(id, created.watchId);
    if (progressNotify) this.progressTimer ??= this.startProgress();
    this.options.responses.send({ header: headerOf(this.member), watchId: id, created: true });
  }

  /** Rejects a create request. */
  refuse(cancelReason: string): void {
    const header = headerOf(this.member);
    this.options.responses.send({ header, watchId: NO_WATCHER, created: true, canceled: true, cancelReason });
  }

  /** Cancels a watcher. An unknown id is ignored, as in etcd. */
  cancel(watchId: bigint): void {
    const storeId = this.storeIds.get(watchId);
    if (storeId === undefined) return;
    this.stream.cancel(storeId);
    this.forget(storeId);
    this.storeIds.delete(watchId);
    this.options.responses.send({ header: headerOf(this.member), watchId, canceled: true });
  }

  /** Notifies the client of its progress, if all its watchers are synced. */
  progress(): void {
    this.stream.progress();
  }

  /** Cancels the watchers whose keys the client may no longer read. */
  private cancelUnauthorizedWatchers(): void {
    const { responses } = this.options;
    for (const [storeId, { id, keyRange }] of this.byStoreId) {
      const refusal = this.checkReadPermission(keyRange);
      if (refusal === undefined) continue;
      this.stream.cancel(storeId);
      this.forget(storeId);
      const cancelReason = watchRefusalText(refusal);
      responses.send({ header: headerOf(this.member), watchId: id.value, canceled: true, cancelReason });
    }
  }

  private forget(storeId: number): void {
    const watcher = this.byStoreId.get(storeId);
    if (watcher !== undefined) this.options.call.memory?.countRequest(-retainedBytesOf(watcher.keyRange));
    this.byStoreId.delete(storeId);
  }

  private checkReadPermission(keyRange: WatcherState["keyRange"]): AuthRefusal | undefined {
    const { auth } = this.member;
    return auth.refusalOf(currentPrincipal(this.options.call, auth), readAccessOf(keyRange));
  }

  private isTaken(watchId: bigint): boolean {
    return watchId !== 0n && this.storeIds.has(watchId);
  }

  private refuseDuplicate(storeId: number): WatchCreated {
    this.stream.cancel(storeId);
    return { refused: "duplicate-watch-id" };
  }

  private allocateWatchId(): bigint {
    while (this.storeIds.has(this.nextId)) this.nextId++;
    return this.nextId++;
  }

  private startProgress(): Timer {
    const { host, progressNotifyMs } = this.options;
    const jitter = viewOf(host.randomBytes(4)).getUint32(0) / 2 ** 32 / 10; // up to a tenth, as in etcd
    return host.clock.every(Math.min(progressNotifyMs * (1 + jitter), DELAY_MS_MAX), () => this.notifyProgress());
  }

  private notifyProgress(): void {
    for (const [storeId, watcher] of this.byStoreId) {
      if (!watcher.progressNotify) continue;
      if (watcher.isIdle) this.stream.progress(storeId);
      watcher.isIdle = true;
    }
  }

  /** Sends the responses that the store has queued, as fast as the client reads. */
  private async flush(): Promise<void> {
    if (this.flushing) return;
    this.flushing = true;
    await undefined; // batches everything that arrives in this turn
    const { responses } = this.options;
    // It also waits for the client after the last response, so that later events cannot take the overdraft.
    while (!this.closed && (this.stream.hasResponses || this.stream.wantedBytes > 0 || !responses.writable)) {
      if (!responses.writable) await this.waitForClient();
      if (this.closed) break;
      await (this.stream.hasResponses ? this.sendQueued() : this.waitForMemory());
    }
    this.flushing = false;
  }

  private async waitForMemory(): Promise<void> {
    if (this.stream.wantedBytes === 0) return;
    await this.options.call.memory?.waitFor(this.stream.wantedBytes).catch(() => undefined); // the call has ended
    this.stream.resume();
  }

  private async sendQueued(): Promise<void> {
    this.unsent = groupIntoSeries(batchResponses(this.stream.take())).toReversed();
    while (this.unsent.length > 0) {
      const sending = this.options.responses.writable ? this.send(this.unsent.pop() ?? []) : this.waitForClient();
      if (sending !== undefined) await sending;
      if (this.closed) return;
    }
    this.stream.sent();
  }

  /** Meanwhile other calls may take the memory of the events. */
  private async waitForClient(): Promise<void> {
    const { responses, call } = this.options;
    this.stream.setPaused(true);
    call.memory?.useAsCache(() => {
      if (this.stream.dropEvents(this.unsent.toReversed().flat())) this.unsent = [];
    });
    await responses.drain();
    call.memory?.useAsCache(undefined);
    this.stream.setPaused(false);
  }

  private send(next: readonly EventsResponse[] | WatchResponse): Promise<void> | void {
    if ("type" in next) return next.type === "events" ? this.sendLargeRevision(next) : this.sendNotice(next);
    if (!next.some(({ events }) => events.length > EVENTS_AT_ONCE)) return this.sendEvents(next);
    const { encoder, host } = this.options;
    return Promise.resolve(host.scheduler.runTimeSliced(encoder.encodeAhead(next))).then(() => this.sendEvents(next));
  }

  private sendNotice(response: Exclude<WatchResponse, EventsResponse>): void {
    const { responses } = this.options;
    const watcher = this.byStoreId.get(response.watchId);
    if (response.type === "progress") {
      // A progress notification without an ID applies to all watchers, including unsynced ones, so drop the
      // notification of a cancelled watcher.
      const watchId = response.watchId === ALL_WATCHERS ? NO_WATCHER : watcher?.id.value;
      if (watchId !== undefined) responses.send({ header: headerOf(this.member, response.revision), watchId });
      return;
    }
    if (watcher === undefined) return; // cancelled while its response waited
    // As in etcd, the id stays in use until the client cancels the watcher.
    this.forget(response.watchId);
    const compactRevision = BigInt(response.compactRevision);
    const cancellation = { canceled: true, compactRevision, cancelReason: response.reason ?? "" };
    responses.send({ header: headerOf(this.member, 0), watchId: watcher.id.value, ...cancellation });
  }

  /**
   * Sends all fragments in one turn: etcd's Go client drops the fragments that it has if another response comes between
   * them.
   */
  private async sendLargeRevision(response: EventsResponse): Promise<void> {
    const { encoder, host, responses } = this.options;
    const watcher = this.byStoreId.get(response.watchId);
    if (watcher === undefined) return; // cancelled while its response waited
    const header = this.options.headerAt(response.storeRevision);
    const parts = watcher.fragment ? fragmentResponse(response, this.fragmentBytesMax) : [response];
    const messages = await host.scheduler.runTimeSliced(encoder.encodeLarge(parts, { header, watchId: watcher.id }));
    if (this.byStoreId.get(response.watchId) !== watcher) return;
    watcher.isIdle = false;
    for (const message of messages) responses.send(message);
  }

  private get fragmentBytesMax(): number {
    return this.options.requestBytesMax + OVERHEAD_BYTES;
  }

  private sendEvents(series: readonly EventsResponse[]): void {
    const messages: EventsMessage[] = [];
    let header = this.options.headerAt(0);
    for (const response of series) {
      const watcher = this.byStoreId.get(response.watchId);
      if (watcher === undefined) continue; // cancelled while its response waited
      watcher.isIdle = false;
      if (header.revision !== response.storeRevision) header = { ...header, revision: response.storeRevision };
      const watchId = watcher.id;
      if (!watcher.fragment) messages.push({ header, watchId, fragment: false, events: response.events });
      else {
        for (const { fragment, events } of fragmentResponse(response, this.fragmentBytesMax))
          messages.push({ header, watchId, fragment, events });
      }
    }
    if (messages.length === 0) return;
    this.options.responses.sendSeries(
      new PreparedSeries<Message>({
        length: messages.length,
        messages: () => messages.map(eventsMessage),
        delimited: () => this.options.encoder.encodeEvents(messages),
      }),
    );
  }
}

/** A watcher keeps its keys as bytes and as text. Short ones are a part of its fixed size, which is not counted. */
function retainedBytesOf({ key, rangeEnd }: WatcherState["keyRange"]): number {
  const bytes = key.length + rangeEnd.length;
  return bytes <= TINY_REQUEST_BYTES ? 0 : 2 * bytes;
}
