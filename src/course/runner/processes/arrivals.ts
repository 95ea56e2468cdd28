// What has been read from the replicas' sockets and not yet handled, in the order in which the original takes it: one datagram of each replica
// in turn. Node reads a socket to its end before the next one, so a replica's second message would come before another's hello, sent earlier.
import type { CourseAddress } from "../../protocol.ts";

/** Gathers datagrams until they are taken. */
export class Arrivals<Datagram> {
  #bySender = new Map<CourseAddress, Datagram[]>();

  get isEmpty(): boolean {
    return this.#bySender.size === 0;
  }

  add(from: CourseAddress, datagram: Datagram): void {
    const earlier = this.#bySender.get(from);
    if (earlier === undefined) this.#bySender.set(from, [datagram]);
    else earlier.push(datagram);
  }

  /** Takes out everything: the first datagram of each replica, then the second of each, and so on. */
  take(): { readonly from: CourseAddress; readonly datagram: Datagram }[] {
    const queues = [...this.#bySender].map(([from, datagrams]) =>
      datagrams.map((datagram, round) => ({ from, datagram, round })),
    );
    this.#bySender = new Map();
    return queues.flat().sort((one, other) => one.round - other.round);
  }
}
