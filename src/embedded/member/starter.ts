// The process that has started a shared member, and the moment at which the member must follow it.
//
// Problem: the services web and worker share a member, which web has started. So it is in web's control group. To stop
// web, systemd sends SIGTERM to both processes, and waits for both. But the member keeps running for worker.
//
// Idea: after SIGTERM, the member exits as soon as web has left, and worker starts the next one. It doesn't exit earlier,
// because web needs it to release its locks.
import type { Socket } from "node:net";
import { nameOf, ownIdentity, type ProcessIdentity, stateOf } from "../run/index.ts";

/** For a starter that ends before it has attached. */
const POLL_MS = 500;

export class Starter {
  readonly #identity: ProcessIdentity;
  readonly #onDue: () => void;
  /** Each `open` of each thread has one. */
  readonly #connections = new Set<Socket>();
  #hasAttached = false;
  #isTerminating = false;

  /** Calls `onDue`, at least once, when SIGTERM has arrived and the starter has left. */
  constructor(identity: ProcessIdentity, onDue: () => void) {
    this.#identity = identity;
    this.#onDue = onDue;
    process.once("SIGTERM", () => {
      this.#isTerminating = true;
      if (!this.#hasAttached) setInterval(() => this.#check(), POLL_MS);
      this.#check();
    });
  }

  /** A program has attached. `name` is that of its process. */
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
    if (this.#hasAttached || stateOf(this.#identity, ownIdentity()) === "ended") this.#onDue();
  }
}
