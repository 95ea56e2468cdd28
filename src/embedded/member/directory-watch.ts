// The check that a member's directories and sockets are still in place. Open files outlive their names, so the member
// would otherwise acknowledge writes that no later start can find.
//
// The checks are synchronous, and share one timer: most of an idle member's CPU time is the cost of waking up, and each
// call to the thread pool adds two wake-ups.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../base/index.ts";
import { lostDirectory } from "../protocol.ts";
import { PinnedDirectory } from "../run/index.ts";
import type { MemberSockets } from "./sockets.ts";

const POLL_MS = 250;

export class DirectoryWatch {
  #pinned: readonly PinnedDirectory[] = [];

  /** Replaces the directories that must stay. After a system error, the earlier ones remain. */
  pin(directories: readonly string[]): void {
    const earlier = this.#pinned;
    this.#pinned = directories.map((directory) => new PinnedDirectory(directory));
    for (const directory of earlier) directory.close();
  }

  /** Replaces deleted sockets, and resolves with the first problem that it can't repair. Calls `alsoPoll` twice per second. */
  async run(sockets: MemberSockets, alsoPoll: () => void): Promise<string> {
    for (let round = 1, wereMissing = false; ; round++, await delay(POLL_MS)) {
      for (const directory of this.#pinned) {
        if (!directory.isGone()) continue;
        sockets.abandon();
        return lostDirectory(directory.path);
      }
      const areMissing = !sockets.areInPlace();
      try {
        // Not at once: new files would make a deletion of the whole directory fail halfway.
        if (areMissing && wereMissing) await sockets.open({ waitMs: 0 });
      } catch (error) {
        return `cannot replace its deleted sockets: ${messageOf(error)}`;
      }
      wereMissing = areMissing;
      if (round % 2 === 0) alsoPoll();
    }
  }
}
