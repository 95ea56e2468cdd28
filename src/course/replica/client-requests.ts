// The handler of clients' gets and puts. Every request waits in a queue until one of three things happens:
//
// - The leader serves it. It reads a get's value from the store, and proposes a put to Raft. responses.ts responds
//   to the put once it is committed.
// - A follower hears from the leader, and redirects the client to it.
// - No leader is found in time, and the client is redirected to a replica that may know one.
import type { RaftNode } from "../../raft/index.ts";
import type { CourseAddress, GetDatagram, JsonObject, PutDatagram, RequestDatagram } from "../protocol.ts";
import type { Leadership } from "./leadership.ts";
import type { Outbox } from "./outbox.ts";
import type { Responses } from "./responses.ts";
import { type CourseStore, encodeCommand } from "./store.ts";
import type { Timeouts } from "./timeouts.ts";
import { WaitingRequests } from "./waiting-requests.ts";

/** Whether a datagram is a well-formed get or put. Its MID is the unique id of the request. */
export function isClientRequest(datagram: JsonObject): datagram is JsonObject & RequestDatagram {
  const { type, src, MID, key, value } = datagram;
  const hasCommonFields = typeof src === "string" && typeof MID === "string" && typeof key === "string";
  return hasCommonFields && (type === "get" || (type === "put" && typeof value === "string"));
}

/** Serves, holds and redirects the requests that this replica has received. */
export class ClientRequests {
  readonly #node: Pick<RaftNode, "propose">;
  readonly #store: Pick<CourseStore, "get" | "hasApplied">;
  readonly #leadership: Leadership;
  readonly #responses: Responses;
  readonly #outbox: Outbox;
  readonly #timeouts: Timeouts;
  readonly #log: (event: string) => void;

  readonly #waiting = new WaitingRequests();
  /** The MIDs of the waiting requests for which leadership is being confirmed. */
  readonly #confirming = new Set<string>();

  constructor(parts: {
    node: RaftNode;
    store: CourseStore;
    leadership: Leadership;
    responses: Responses;
    outbox: Outbox;
    timeouts: Timeouts;
    log: (event: string) => void;
  }) {
    this.#node = parts.node;
    this.#store = parts.store;
    this.#leadership = parts.leadership;
    this.#responses = parts.responses;
    this.#outbox = parts.outbox;
    this.#timeouts = parts.timeouts;
    this.#log = parts.log;
  }

  get areWaiting(): boolean {
    return !this.#waiting.isEmpty;
  }

  /** Queues a request. Returns false for a duplicate, which must be neither executed nor answered again. */
  add(request: RequestDatagram, now: number): boolean {
    const { MID, src, type, key } = request;
    if (this.#store.hasApplied(MID)) return false;
    const isNew = this.#waiting.add(request, now);
    if (!isNew) return false;
    this.#log(`${src} wants to ${type} ${key} (${MID})`);
    this.#responses.requestArrived(now);
    return true;
  }

  /** Queues a put again, because its log entry was overwritten. */
  addAgain(request: RequestDatagram, now: number): void {
    this.#waiting.addAgain(request, now);
  }

  /**
   * Serves a queued request as the leader. A get always waits for a confirmation of leadership. A put waits only if the
   * leader may be cut off, because a put can't be redirected once it is in the log.
   */
  serve(request: RequestDatagram, now: number): void {
    const { type, MID } = request;
    if (type === "put" && this.#leadership.isInTouch(now)) return this.#put(request, now);
    if (this.#confirming.has(MID)) return;
    this.#confirming.add(MID);
    this.#leadership.confirm(now, (later) => {
      this.#confirming.delete(MID);
      if (type === "get") this.#get(request, later);
      else this.#put(request, later);
    });
  }

  /** Serves all queued requests as a new leader. Confirmations that an earlier term awaited will never arrive. */
  serveAll(now: number): void {
    this.#confirming.clear();
    for (const request of this.#waiting.list()) this.serve(request, now);
  }

  /** Serves the queued requests as the leader, except for the gets that are still held. */
  serveUnlessHeld(now: number): void {
    for (const request of this.#waiting.list()) {
      if (!this.#isHeld(request)) this.serve(request, now);
    }
  }

  /** Redirects all queued requests to a leader that has just been heard. */
  redirectAll(leader: CourseAddress, now: number): void {
    for (const request of this.#waiting.takeSince(now)) this.#outbox.redirect(request, leader);
  }

  /**
   * Redirects requests that have waited too long for a leader: this side of a partition probably has no majority. They
   * go to the replica that has been silent for longest, which may be on the other side.
   */
  redirectOverdue(mostSilent: CourseAddress | undefined, now: number): void {
    if (mostSilent === undefined) return;
    const overdue = this.#waiting.takeSince(now - this.#timeouts.handOverMs);
    for (const request of overdue) this.#outbox.redirect(request, mostSilent);
  }

  /** Responds to a get. Leadership is confirmed, so the store holds all that was committed when the get arrived. */
  #get(request: GetDatagram, now: number): void {
    const { src: client, MID, key } = request;
    // The confirmation may have waited in the socket of a paused process. The get would still be linearizable, but the
    // course expects the value of the put that was answered last, perhaps by a successor.
    if (!this.#leadership.isInTouch(now)) return this.serve(request, now);
    if (this.#isHeld(request)) return; // it stays queued, and a tick retries it
    const wasWaiting = this.#waiting.remove(MID);
    if (!wasWaiting) return; // it was served or redirected during the confirmation
    this.#outbox.respond(client, { type: "ok", MID, value: this.#store.get(key) });
  }

  /** Appends a put to the log. Raft rejects it if it is too large for a datagram. */
  #put(request: PutDatagram, now: number): void {
    const { src: client, MID, key, value } = request;
    const wasWaiting = this.#waiting.remove(MID);
    if (!wasWaiting) return; // it was served or redirected during the confirmation
    const result = this.#node.propose(encodeCommand({ client, MID, key, value }), now);
    if (result.accepted) this.#responses.proposed({ index: result.index, term: result.term, at: now, request });
    else this.#outbox.respond(client, { type: "fail", MID });
  }

  /** Whether this is a get that must wait, because it would return the value of a put that is still unanswered. */
  #isHeld({ type, key }: RequestDatagram): boolean {
    return type === "get" && this.#responses.isOpen(key);
  }
}
