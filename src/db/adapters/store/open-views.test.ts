// When a slow reader of the store is aborted to protect the disk.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { DiskView } from "./disk-view.ts";
import { OpenViews } from "./open-views.ts";
import type { StoreFile } from "./store-file.ts";

test("space that the log retains for a follower doesn't abort a backup", () => {
  const freeBytes = 2 ** 30;
  const file = {
    sizes: () => ({ bytesOnDisk: 0, bytesInUse: 0, checkpointBytes: 0 }),
    viewGrowthBytes: () => 2 * freeBytes,
  } as StoreFile;
  const abortsWith = (reclaimableBytes: number): boolean => {
    let isAborted = false;
    const views = new OpenViews();
    views.availableBytes = (urgentBytes = 0) => (freeBytes < urgentBytes ? freeBytes : freeBytes + reclaimableBytes);
    const abort: DiskView["abort"] = () => {
      isAborted = true;
    };
    views.add({ abort } as DiskView, { file, isAbortable: true });
    // The view retains space from the first write on.
    for (let writes = 0; writes < 2; writes++) views.beforeWrite(file, []);
    return isAborted;
  };
  assert.deepEqual([abortsWith(0), abortsWith(2 * freeBytes)], [true, false]);
});
