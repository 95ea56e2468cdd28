// Client requests that wait until a leader is confirmed. Clients never retry, so no request may be dropped. A MID is
// the unique id of a request.
import type { RequestDatagram } from "../protocol.ts";

/** Requests in order of arrival, each with the clock (ms) of when it began to wait. */
export class WaitingRequests {
  readonly #byMID = new Map<string, { readonly request: RequestDatagram; readonly since: number }>();
  /** The MIDs of all requests that this replica has ever received. */
  readonly #received = new Set<string>();

  /** Adds a new request. Returns false for a duplicate MID, which must be neither executed nor answered again. */
  add(request: RequestDatagram, now: number): boolean {
    if (this.#received.has(request.MID)) return false;
    this.#received.add(request.MID);
    this.addAgain(request, now);
    return true;
  }

  /** Queues a request without checking for duplicates, as needed to retry one whose log entry was overwritten. */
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

  /** Removes a request. Returns false if it was not waiting. */
  remove(MID: string): boolean {
    return this.#byMID.delete(MID);
  }

  /** Removes and returns the requests that began to wait at or before `moment`. */
  takeSince(moment: number): RequestDatagram[] {
    const due = [...this.#byMID.values()].filter(({ since }) => since <= moment).map(({ request }) => request);
    for (const { MID } of due) this.remove(MID);
    return due;
  }
}
