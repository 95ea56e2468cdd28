// The last write of a clean shutdown: raises the log's synced mark (see wal.ts) to the last record.
//
// Recovery cannot tell whether records beyond the mark ever reached the disk, so it rewrites their segment. A running
// member raises the mark only at a tick, and its shutdown appends the commit index. Without this step, nearly every
// restart would therefore write a whole segment.
import { messageOf } from "../../base/index.ts";
import type { EventLog, MemberStorage } from "./ports.ts";

/**
 * Costs one sync, unless the mark is already up to date. Call it when the replica loop is idle and has been ended, and
 * only if no operation of the log has failed. A failure is only logged, because the records themselves are durable.
 * Even this overwrite can fail for lack of space, on a copy-on-write file system.
 */
export function raiseFinalMark(storage: Pick<MemberStorage, "wal" | "openDisk">, log: EventLog): Promise<void> {
  const work = storage.wal.raiseMark();
  if (work === undefined) return Promise.resolve();
  return new Promise((resolve) => {
    const disk = storage.openDisk({
      appended: () => undefined,
      backgroundDone() {
        work.done();
        resolve();
      },
      failed(error) {
        log.warn(
          { error: messageOf(error) },
          "cannot record the clean shutdown; no data is lost, but the next startup may rewrite the last WAL segment",
        );
        resolve();
      },
    });
    disk.perform({ append: undefined, background: work });
  });
}
