// Periodically checks that a member's directories and sockets still exist. Writes to an open file succeed even after it
// has been deleted, so without this check the member would acknowledge writes that are lost at the next restart.
// Writes that are acknowledged between a deletion and the next check are lost with the other data.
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

  /** Sets the directories to watch. If one cannot be opened, throws a system error and keeps the previous set. */
  pin(directories: readonly string[]): void {
    const earlier = this.#pinned;
    this.#pinned = directories.map((directory) => new PinnedDirectory(directory));
    for (const directory of earlier) directory.close();
  }

  /**
   * Polls until it finds a problem that it cannot repair, and resolves with a description of the problem. Deleted
   * sockets are recreated. `alsoPoll` is called twice per second, so that other checks can share this timer.
   */
  async run(sockets: MemberSockets, alsoPoll: () => void): Promise<string> {
    let wereMissing = false;
    for (let round = 1; ; round++) {
      for (const directory of this.#pinned) {
        if (!directory.isGone()) continue;
        sockets.abandon();
        return lostDirectory(directory.path);
      }
      const areMissing = !sockets.areInPlace();
      try {
        // Wait one round before recreating the sockets. If the whole directory is being deleted, new files would make
        // that deletion fail halfway.
        if (areMissing && wereMissing) await sockets.open({ waitMs: 0 });
      } catch (error) {
        return `cannot replace its deleted sockets: ${messageOf(error)}`;
      }
      wereMissing = areMissing;
      if (round % 2 === 0) alsoPoll();
      await delay(POLL_MS);
    }
  }
}
