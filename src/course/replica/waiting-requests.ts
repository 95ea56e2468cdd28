// Client requests that wait until a leader is confirmed. Clients never retry, so no request may be dropped. A MID is
// the unique id of a request.
import type { RequestDatagram } from "../protocol.ts";

/** The interval between requests is an exponential moving average, in which the newest interval has this weight. */
const sampleWeight = 1 / 8;
const initialGapMs = 100;
/** Longer intervals count as this long, so that one idle period doesn't dominate the average. */
const gapMsMax = 1_000;

/** Requests in order of arrival, each with the clock (ms) of when it began to wait. */
export class WaitingRequests {
  readonly #byMID = new Map<string, { readonly request: RequestDatagram; readonly since: number }>();
  /** The MIDs of all requests that this replica has ever received. */
  readonly #received = new Set<string>();
  #lastArrivalAt = Number.NEGATIVE_INFINITY;
  #gapMs = initialGapMs;

  /** The recent average interval between requests, ms. */
  get gapMs(): number {
    return this.#gapMs;
  }

  /** Adds a new request. Returns false for a duplicate MID, which must be neither executed nor answered again. */
  add(request: RequestDatagram, now: number): boolean {
    if (this.#received.has(request.MID)) return false;
    this.#received.add(request.MID);
    const latestGapMs = Math.min(now - this.#lastArrivalAt, gapMsMax);
    this.#gapMs += (latestGapMs - this.#gapMs) * sampleWeight;
    this.#lastArrivalAt = now;
    this.addAgain(request, now);
    return true;
  }

  /** Queues a request without checking for duplicates, as needed to retry a put whose log entry was overwritten. */
  addAgain(request: RequestDatagram, now: number): void {
    this.#byMID.set(request.MID, { request, since: now });
  }

  get isEmpty(): boolean {
    return this.#byMID.size === 0;
  }

  /** All waiting requests, in order. */
  list(): RequestDatagram[] {
    return [...this.#byMID.values()].map(({ request }) => request);
  }

  has(MID: string): boolean {
    return this.#byMID.has(MID);
  }

  remove(MID: string): void {
    this.#byMID.delete(MID);
  }

  /** Removes and returns the requests that began to wait at or before `moment`. */
  takeSince(moment: number): RequestDatagram[] {
    const due = [...this.#byMID.values()].filter(({ since }) => since <= moment).map(({ request }) => request);
    for (const { MID } of due) this.remove(MID);
    return due;
  }
}
