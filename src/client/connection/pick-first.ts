// Selects the member that receives calls: the first member that responds is used until it fails. gRPC calls this load
// balancing policy pick_first.
//
// With endpoints a, b and c, the client dials a, then b after 250 ms, and so on. If b responds first, all calls go to
// b. When b fails, it moves to the end of the order, and the next call starts a new search: a, c, b. Calls that find no
// free HTTP/2 stream wait in a queue.
import { LinkedAbort } from "../abort.ts";
import type { Endpoint } from "../endpoint.ts";
import { UnreachableError } from "../errors.ts";
import type { Channel } from "../grpc/channel.ts";
import type { LivenessOptions } from "../grpc/liveness.ts";
import { performance } from "../real-time.ts";
import { type Background, startResponseTimer, within } from "../within.ts";
import { CallQueue, type QueuedCall } from "./call-queue.ts";
import { dial, isSameTarget, type MemberLink } from "./dial.ts";
import type { Network } from "./network.ts";
import { headersOf } from "./request-headers.ts";
import { unreached } from "./unreached.ts";

export interface PickFirstOptions extends LivenessOptions, Background {
  /** The endpoints, in the order in which they are tried. There must be at least one. */
  readonly endpoints: readonly Endpoint[];
  readonly network: Network;
  /** How long one search for a member may take. */
  readonly dialTimeoutMs: number;
}

/** How long to wait for an endpoint to respond before trying the next endpoint in parallel. */
const STAGGER_MS = 250;
/** The minimum time between new connections to an address that has just failed. */
const REDIAL_PAUSE_MS = 250;
/** Background dialing pauses for REDIAL_PAUSE_MS at the end of each such period. See `#dialTimeLeftMs`. */
const BACKGROUND_PERIOD_MS = 5000;
const NO_STREAMS = "the server accepts no calls on a new connection";

/** A request that `close` sends on a best-effort basis. Its response is ignored. */
export interface CleanupRequest {
  /** The gRPC method path: "/package.Service/Method". */
  readonly path: string;
  readonly message: Uint8Array;
  readonly metadata: Readonly<Record<string, string>> | undefined;
}

export class PickFirst {
  readonly #options: PickFirstOptions;
  readonly #end = new AbortController();
  /** The dial order for the next search. The current endpoint is first, and endpoints that failed are last. */
  #endpoints: readonly Endpoint[];
  /** The addresses that failed, oldest failure first. They are tried after their endpoint's other addresses. */
  #demotedAddresses: readonly string[] = [];
  /** The connections to the current member. Another is opened only when all have reached the server's stream limit. */
  #links: readonly MemberLink[] = [];
  /** Connections that get no new calls, but may have calls in flight. */
  #draining: readonly Channel[] = [];
  readonly #queue = new CallQueue();
  #isSearching = false;
  /** When the latest connection was established. */
  #connectedMs = Number.NEGATIVE_INFINITY;
  /** When `leave` last switched away from a member. */
  #switchedMs = Number.NEGATIVE_INFINITY;
  /** When the client began to dial without having a connection. Undefined once it has connected. */
  #unreachableSinceMs: number | undefined;

  constructor(options: PickFirstOptions) {
    this.#options = options;
    this.#endpoints = options.endpoints;
  }

  /** A connection with a free stream, or undefined if there is none. */
  get link(): MemberLink | undefined {
    return this.#links.find(({ channel }) => channel.canOpen);
  }

  /** Whether a member is connected now, or a connection was established since `timeMs`, even if no stream is free. */
  wasReachedSince(timeMs: number): boolean {
    return this.isConnected || this.#connectedMs >= timeMs;
  }

  /** For how long dialing has been unsuccessful, or 0 if a member has been reached since. */
  get unreachableForMs(): number {
    return this.#unreachableSinceMs === undefined ? 0 : performance.now() - this.#unreachableSinceMs;
  }

  /** Queues a call that found no `link`. Connections are added while calls are queued. */
  enqueue(call: { readonly isUrgent: boolean }): QueuedCall {
    const queued = this.#queue.enter(call);
    if (!this.#isSearching) void this.#search();
    return queued;
  }

  /**
   * Directs new calls away from the member behind `channel`, unless that has already happened. Calls in flight
   * continue. If there is only one address, the client reconnects to it, because it may be a load balancer, but at most
   * once per REDIAL_PAUSE_MS.
   */
  leave({ channel }: { readonly channel: object }): void {
    const link = this.#links.find((one) => one.channel === channel);
    const nowMs = performance.now();
    if (link === undefined) return;
    if (link.isOnlyOne && nowMs < this.#switchedMs + REDIAL_PAUSE_MS) return;
    this.#switchedMs = nowMs;
    this.#dropAllToSameTarget(link);
  }

  /** Returns the error for a call whose dial timeout expires while the search for a member is still running. */
  dialTimeoutError(): UnreachableError {
    return new UnreachableError(this.#endpoints.map(({ text }) => unreached(text)));
  }

  /** Cancels all calls and closes all connections. If a member is connected, `cleanups` are sent before closing. */
  close(cleanups: readonly CleanupRequest[]): void {
    let unsent = cleanups;
    for (const { channel, endpoint } of this.#links) {
      const requests = unsent.map(({ message, ...call }) => ({
        headers: headersOf({ ...call, endpoint, requireLeader: false }),
        message,
      }));
      // A connection sends only as many requests as its stream limit allows. The next connection takes the rest.
      const sentCount = channel.finish(requests);
      unsent = unsent.slice(sentCount);
    }
    for (const channel of this.#draining) channel.finish([]);
    this.#links = [];
    this.#draining = [];
    this.#end.abort();
  }

  /** Whether a usable connection exists, even if it has no free stream. */
  get isConnected(): boolean {
    return this.#links.some(({ channel }) => channel.isUsable);
  }

  /** Opens connections until no call is queued. Fails the queued calls if no member can be reached. */
  async #search(): Promise<void> {
    const { signal } = this.#end;
    this.#isSearching = true;
    while (!this.#queue.isEmpty && !signal.aborted) {
      const leftMs = this.#dialTimeLeftMs();
      if (leftMs <= 0) {
        await this.#pause();
        continue;
      }
      if (!this.isConnected) this.#unreachableSinceMs ??= performance.now();
      const found = await this.#dial(Math.min(leftMs, this.#options.dialTimeoutMs));
      if (found instanceof UnreachableError) {
        if (this.isConnected) await this.#shareConnections();
        else this.#queue.fail(found);
      } else {
        this.#use(found);
      }
    }
    this.#isSearching = false;
  }

  /**
   * Returns the time until dialing must pause. Node cannot exit during a connection attempt, so the overlapping
   * background attempts of several clients would keep a process alive for as long as their retries last. All clients
   * therefore pause at the same times, which they derive from the process's clock.
   */
  #dialTimeLeftMs(): number {
    const { isBackground, network } = this.#options;
    if (!isBackground || !network.dialingDelaysExit) return Number.POSITIVE_INFINITY;
    return BACKGROUND_PERIOD_MS - REDIAL_PAUSE_MS - (performance.now() % BACKGROUND_PERIOD_MS);
  }

  /**
   * Lets queued calls use the free streams of the open connections, and pauses before the next dial. Called when one
   * more connection can't be opened: the server may limit connections as well as streams.
   *
   * Each stream that ends admits one queued call. If that call has given up, the stream stays free until it is offered
   * again here.
   */
  #shareConnections(): Promise<void> {
    this.#queue.admit(this.link?.channel.freeStreams ?? 0);
    return this.#pause();
  }

  /** Sleeps for REDIAL_PAUSE_MS, or until the client is closed. */
  async #pause(): Promise<void> {
    const { isBackground } = this.#options;
    await within(undefined, { timeMs: performance.now() + REDIAL_PAUSE_MS, signals: [this.#end.signal], isBackground });
  }

  async #dial(timeoutMs: number): Promise<MemberLink | UnreachableError> {
    const endpoints = this.#endpoints;
    this.#options.network.refresh();
    const end = new LinkedAbort([this.#end.signal]);
    const cancelTimer = startResponseTimer(timeoutMs, () => end.abort(), this.#options);
    try {
      const link = await dial(endpoints, {
        ...this.#options,
        staggerMs: STAGGER_MS,
        lastAddresses: this.#demotedAddresses,
        signal: end.signal,
        failed: (channel) => this.#failed(channel),
      });
      if (link.channel.canOpen && !this.#end.signal.aborted) return link;
      // The server allows no streams, or the client was closed meanwhile. Calls on a closed client ignore this error.
      link.destroy();
      this.#demote(link);
      return new UnreachableError([{ endpoint: link.endpoint.text, reason: NO_STREAMS, obstacle: "other" }]);
    } catch (error) {
      // `dial` reports errors in the order of `endpoints`. An endpoint that ran out of time has no error.
      const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [];
      return new UnreachableError(endpoints.map(({ text }, index) => unreached(text, errors[index])));
    } finally {
      cancelTimer();
      end[Symbol.dispose]();
    }
  }

  #use(link: MemberLink): void {
    this.#unreachableSinceMs = undefined;
    this.#connectedMs = performance.now();
    this.#drop(({ channel }) => !channel.isUsable);
    this.#links = [...this.#links, link];
    this.#endpoints = [link.endpoint, ...this.#endpoints.filter((one) => one !== link.endpoint)];
    link.channel.onFreeStream = () => this.#queue.admit(1);
    this.#queue.admit(link.channel.freeStreams);
  }

  /**
   * Drops a failed connection. If its server is unresponsive, also drops the other connections to that server, so that
   * they don't time out one after another.
   */
  #failed(channel: Channel): void {
    const link = this.#links.find((one) => one.channel === channel);
    // `link` is undefined if the connection is not in use. Then nothing matches, and nothing is dropped.
    if (link !== undefined && channel.isSilent) this.#dropAllToSameTarget(link);
    else this.#drop((one) => one === link);
  }

  #dropAllToSameTarget(link: MemberLink): void {
    for (const other of this.#links) if (isSameTarget(other, link)) other.channel.reportMemberLeft();
    this.#drop((other) => isSameTarget(other, link));
  }

  /** Moves the link's endpoint and address to the end of the dial order. */
  #demote({ endpoint, address }: MemberLink): void {
    this.#endpoints = [...this.#endpoints.filter((one) => one !== endpoint), endpoint];
    this.#demotedAddresses = [...this.#demotedAddresses.filter((one) => one !== address), address];
  }

  /** Stops using the matching connections. Each of them closes when its calls in flight have ended. */
  #drop(isDropped: (link: MemberLink) => boolean): void {
    const dropped = this.#links.filter(isDropped);
    for (const link of dropped) {
      this.#demote(link);
      link.channel.retire();
    }
    const retired = dropped.map(({ channel }) => channel);
    this.#draining = [...this.#draining, ...retired].filter(({ isOver }) => !isOver);
    this.#links = this.#links.filter((link) => !dropped.includes(link));
  }
}
