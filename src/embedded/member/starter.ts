// Decides when a shared member must exit together with its starter, the application process that started it.
//
// Problem: two systemd services, `web` and `worker`, share a member. `web` started it, so the member is in the control
// group of `web`. To stop `web`, systemd sends SIGTERM to every process in that group, and waits for all of them to
// exit. But the member would keep running for `worker`.
//
// Solution: after SIGTERM, the member exits as soon as `web` has disconnected, and `worker` starts a new member. The
// member doesn't exit earlier, because `web` needs it to release its locks.
import type { Socket } from "node:net";
import { nameOf, ownIdentity, type ProcessIdentity, stateOf } from "../run/index.ts";

/** How often to check whether the starter has exited, if it has not attached and so has no connection to watch. */
const POLL_MS = 500;

export class Starter {
  readonly #identity: ProcessIdentity;
  readonly #onDue: () => void;
  /** The starter's control connections: one for each `open` call in any of its threads. */
  readonly #connections = new Set<Socket>();
  #hasAttached = false;
  #isTerminating = false;

  /** Calls `onDue`, possibly more than once, when SIGTERM has arrived and the starter has disconnected or exited. */
  constructor(identity: ProcessIdentity, onDue: () => void) {
    this.#identity = identity;
    this.#onDue = onDue;
    process.once("SIGTERM", () => {
      this.#isTerminating = true;
      if (!this.#hasAttached) setInterval(() => this.#check(), POLL_MS);
      this.#check();
    });
  }

  /** Records a newly attached connection if it is the starter's. `name` identifies the connecting process. */
  attached(socket: Socket, name: string | undefined): void {
    if (name !== nameOf(this.#identity)) return;
    this.#hasAttached = true;
    this.#connections.add(socket);
  }

  left(socket: Socket): void {
    if (this.#connections.delete(socket)) this.#check();
  }

  #check(): void {
    if (!this.#isTerminating || this.#connections.size > 0) return;
    const hasDisconnected = this.#hasAttached; // it had a connection, and none is left
    if (hasDisconnected || stateOf(this.#identity, ownIdentity()) === "ended") this.#onDue();
  }
}
