// A round-robin queue of received datagrams: one from each replica in turn, as in the original simulator. Node drains
// one socket before it reads the next, so a replica's second message would otherwise overtake another replica's earlier
// hello.
import type { CourseAddress } from "../../protocol.ts";

/** Buffers datagrams until `take` is called. */
export class ArrivalQueue<Datagram> {
  #bySender = new Map<CourseAddress, Datagram[]>();

  get isEmpty(): boolean {
    return this.#bySender.size === 0;
  }

  add(from: CourseAddress, datagram: Datagram): void {
    const earlier = this.#bySender.get(from);
    if (earlier === undefined) this.#bySender.set(from, [datagram]);
    else earlier.push(datagram);
  }

  /** Drains the queue. Returns the first datagram of each replica, then the second of each, and so on. */
  take(): { readonly from: CourseAddress; readonly datagram: Datagram }[] {
    const queues = [...this.#bySender].map(([from, datagrams]) =>
      datagrams.map((datagram, round) => ({ from, datagram, round })),
    );
    this.#bySender = new Map();
    return queues.flat().sort((one, other) => one.round - other.round);
  }
}
