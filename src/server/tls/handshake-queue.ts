// A queue that starts one TLS handshake per event loop iteration. A handshake costs at least 0.5 ms of CPU time, and
// all clients reconnect at once after a restart. Without the queue, the handshakes would delay heartbeats and cause an
// election.
import type net from "node:net";

interface PendingHandshake {
  readonly socket: net.Socket;
  readonly begin: () => void;
}

export class HandshakeQueue {
  #waiting: PendingHandshake[] = [];

  /** Calls `begin` in a later event loop iteration, unless the socket has been closed by then. */
  add(socket: net.Socket, begin: () => void): void {
    if (this.#waiting.push({ socket, begin }) === 1) setImmediate(() => this.#next());
  }

  #next(): void {
    this.#waiting = this.#waiting.filter(({ socket }) => !socket.destroyed);
    this.#waiting.shift()?.begin();
    if (this.#waiting.length > 0) setImmediate(() => this.#next());
  }
}
