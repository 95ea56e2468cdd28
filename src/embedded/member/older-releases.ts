// Tracks whether a process of a release before 0.6.0 may be using a shared member. Such a process could not start its
// own member in this directory after the cluster version has risen to 7, or the store has been converted to SQLite.
import type { Socket } from "node:net";

/**
 * How long an older process may take to attach: after this member has replaced the previous one, or after the process
 * itself has restarted.
 */
const ATTACH_MS = 5000;

export class OlderReleases {
  readonly #connections = new Set<Socket>();
  /** The end of the wait for older processes. The wait starts at the first call, after the store has been loaded. */
  #expectedUntilMs: number | undefined;

  mayBeAttached(): boolean {
    this.#expectedUntilMs ??= performance.now() + ATTACH_MS;
    return this.#connections.size > 0 || performance.now() < this.#expectedUntilMs;
  }

  attached(socket: Socket): void {
    this.#connections.add(socket);
  }

  /** Ignores a connection that was not passed to `attached`. */
  left(socket: Socket): void {
    if (this.#connections.delete(socket)) this.#expectedUntilMs = performance.now() + ATTACH_MS;
  }
}
