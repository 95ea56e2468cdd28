// Asks the file system for its free space. On a network or FUSE file system, that can take seconds, so queries normally
// run in the background. At most one is in flight, so a hung query occupies only one thread.
import { type Clock, isSystemError } from "../../../base/index.ts";
import { knownFreeBytes } from "../../replica/index.ts";
import type { FreeSpace, Volume } from "../ports.ts";
import type { LoopAccess } from "./parts.ts";

/** After a query that took this long, the next one must not block the event loop. */
const SLOW_MS = 50;
const UNLIMITED: FreeSpace = { freeBytes: Number.POSITIVE_INFINITY, usableBytes: Number.POSITIVE_INFINITY };

type Parts = LoopAccess & { readonly clock: Pick<Clock, "now"> };

export class FreeSpaceQuery {
  private readonly volume: Volume;
  private readonly parts: Parts;
  private state: "idle" | "pending" | "discarded" = "idle";
  private wasSlow = false;

  constructor(volume: Volume, parts: Parts) {
    this.volume = volume;
    this.parts = parts;
  }

  get isPending(): boolean {
    return this.state !== "idle";
  }

  /**
   * Passes the free space to `onResult`; a system error yields Infinity. With `mayBlock`, that happens before this
   * method returns, unless the previous query was slow. Otherwise it happens in an event of ReplicaLoop.
   */
  start(onResult: (space: FreeSpace) => void, { mayBlock }: { readonly mayBlock: boolean }): void {
    const { volume } = this;
    const { clock, handle } = this.parts;
    const startedAt = clock.now();
    const finish = (space: FreeSpace): void => {
      const isDiscarded = this.state === "discarded";
      this.state = "idle";
      this.wasSlow = clock.now() - startedAt >= SLOW_MS;
      if (!isDiscarded) onResult(space);
    };
    if (volume.freeSpace === undefined || (mayBlock && !this.wasSlow)) {
      const freeBytes = knownFreeBytes(volume);
      return finish({ freeBytes, usableBytes: freeBytes });
    }
    this.state = "pending";
    volume.freeSpace().then(
      (space) => handle(() => finish(space)),
      (error) =>
        handle(() => {
          if (!isSystemError(error)) throw error;
          finish(UNLIMITED);
        }),
    );
  }

  /** Ignores the result of the query in flight, if there is one. */
  discard(): void {
    if (this.state === "pending") this.state = "discarded";
  }
}
