// The lmdb format, which releases up to 0.5.0 use. Their directories keep this format until the member converts them.
// The lmdb package is loaded only when such a file is opened.
import { truncateSync } from "node:fs";
import { sizeOf, sync } from "../directories.ts";
import type { FileBuilder, FileFormat } from "../store/store-file.ts";
import { LmdbFile } from "./lmdb-file.ts";
import { NEW_FILE_BYTES } from "./lmdb-space.ts";
import { truncateUnused } from "./page-checks.ts";

export const LMDB: FileFormat = {
  name: "lmdb",
  extension: "mdb",
  companionSuffix: "-lock",
  open: (path, { onFailure }) => new LmdbFile(path, onFailure),
  build,
  // Opening always returns to the last synced transaction, so the file needs no sync here.
  recover: truncateUnused,
};

/**
 * Builds a copy with ordinary transactions. lmdb-js's own compacting copy (`backup`) writes a wrong free list about
 * once in fifteen times. The next write to that copy fails, or crashes the process (lmdb-js issue 198).
 */
function build(path: string): FileBuilder {
  const failure = Promise.withResolvers<never>();
  failure.promise.catch(() => undefined); // it may reject while nothing awaits it
  const file = new LmdbFile(path, failure.reject);
  const close = (): Promise<void> => Promise.race([file.close(), failure.promise]);
  return {
    async append(writes) {
      await Promise.race([file.write([writes]).flushed, failure.promise]);
    },
    async finish() {
      await close();
      await sync(path);
    },
    async abort() {
      await close().catch(() => undefined);
      // After a failed transaction, the file stays open, and lmdb may still read its meta pages.
      if (sizeOf(path) > NEW_FILE_BYTES) truncateSync(path, NEW_FILE_BYTES);
    },
  };
}
