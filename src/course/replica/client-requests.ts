// The handler of clients' gets and puts. Every request waits in a queue until one of three things happens:
//
// - The leader serves it. While its lease is valid, it reads a get's value from the store. It proposes every other
//   request to Raft, and responses.ts responds once that entry is committed.
// - A follower hears from the leader, and redirects the client to it.
// - No leader is found in time, and the client is redirected to a replica that may know one.
import type { RaftNode } from "../../raft/index.ts";
import type { CourseAddress, JsonObject, RequestDatagram } from "../protocol.ts";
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

  /** Queues a request again, because its log entry was overwritten. */
  addAgain(request: RequestDatagram, now: number): void {
    this.#waiting.addAgain(request, now);
  }

  /**
   * Serves a queued request as the leader. A leader that may be cut off first confirms that it still leads, because a
   * request can't be redirected once it is in the log.
   */
  serve(request: RequestDatagram, now: number): void {
    const { MID } = request;
    if (this.#leadership.isInTouch(now)) return this.#execute(request, now);
    if (this.#confirming.has(MID)) return;
    this.#confirming.add(MID);
    this.#leadership.confirm(now, (later) => {
      this.#confirming.delete(MID);
      this.#execute(request, later);
    });
  }

  /** Serves all queued requests as the leader. */
  serveAll(now: number): void {
    for (const request of this.#waiting.list()) this.serve(request, now);
  }

  /** Serves all queued requests as a new leader. Confirmations that an earlier term awaited will never arrive. */
  beginTerm(now: number): void {
    this.#confirming.clear();
    this.serveAll(now);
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

  /**
   * Responds to a get directly only under the lease, and appends every other request to the log.
   *
   * A read index would make the get linearizable, but the course requires more: the value must still be the latest when
   * the response arrives. Say leader A confirms a get, the confirmation is delayed, and successor B acknowledges a newer
   * put. A's response would be outdated. If the get is in the log instead, B responds to it before the newer put, and a
   * late response from A is only a duplicate.
   */
  #execute(request: RequestDatagram, now: number): void {
    const { src: client, type, MID, key } = request;
    const wasWaiting = this.#waiting.remove(MID);
    if (!wasWaiting) return; // it was served or redirected during the confirmation
    const isDirect = type === "get" && this.#leadership.mayRead(now) && !this.#responses.hasOpenPut(key);
    if (isDirect) this.#outbox.respond(client, { type: "ok", MID, value: this.#store.get(key) });
    else this.#propose(request, now);
  }

  /** Appends a request to the log. Raft rejects it if it is too large for a datagram. */
  #propose(request: RequestDatagram, now: number): void {
    const { src: client, MID, key } = request;
    const value = request.type === "put" ? request.value : undefined;
    const result = this.#node.propose(encodeCommand({ client, MID, key, value }), now);
    if (result.accepted) this.#responses.proposed({ index: result.index, term: result.term, request });
    else this.#outbox.respond(client, { type: "fail", MID });
  }
}
