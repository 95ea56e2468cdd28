// The check that a member's directories and sockets are still in place. Open files outlive their names, so the member
// would otherwise acknowledge writes that no later start can find.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../base/index.ts";
import { lostDirectory } from "../protocol.ts";
import { PinnedDirectory } from "../run/index.ts";
import type { MemberSockets } from "./sockets.ts";

const POLL_MS = 250;

export class DirectoryWatch {
  #pinned: readonly PinnedDirectory[] = [];

  /** Replaces the directories that must stay. */
  pin(directories: readonly string[]): void {
    for (const directory of this.#pinned) directory.close();
    this.#pinned = directories.map((directory) => new PinnedDirectory(directory));
  }

  /** Replaces deleted sockets, and resolves with the first problem that it can't repair. */
  async run(sockets: MemberSockets): Promise<string> {
    for (let wereMissing = false; ; await delay(POLL_MS)) {
      for (const directory of this.#pinned) {
        if (!(await directory.isGone()) || !this.#pinned.includes(directory)) continue;
        sockets.abandon();
        return lostDirectory(directory.path);
      }
      const areMissing = !(await sockets.areInPlace());
      try {
        // Not at once: new files would make a deletion of the whole directory fail halfway.
        if (areMissing && wereMissing) await sockets.open({ waitMs: 0 });
      } catch (error) {
        return `cannot replace its deleted sockets: ${messageOf(error)}`;
      }
      wereMissing = areMissing;
    }
  }
}
