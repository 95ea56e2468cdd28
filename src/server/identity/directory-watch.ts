// Detects changes to a member's directories during startup.
//
// A machine may start its member before the data volume is mounted. The member finds an empty directory and waits for
// its peers, and then the volume appears. If the member acted on what it read earlier, it would bootstrap a second
// cluster and overwrite the identity file on the volume.
//
// So a waiting member rechecks its directories in each polling round, and before it acts. After any change it repeats
// the startup sequence, which also locks the new volume.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { readIdentity } from "./identity-file.ts";
import { type DataLayout, isData } from "./layout.ts";
import { readProvisionalId } from "./provisional-id.ts";

/** Thrown if a volume was mounted or unmounted, or the files were changed externally. Startup must be repeated. */
export class DirectoryChangedError extends ServerConfigError {
  constructor(directory: string) {
    super(`${directory} has changed while this member was using it, possibly because a volume was mounted late`);
  }
}

type Files = Pick<FileSystem, "exists" | "read" | "list" | "inodeOf">;

/** Returns a function that throws DirectoryChangedError if the directories have changed since this call. */
export function watchDirectories(layout: DataLayout, files: Files): () => void {
  const [member, log] = [memberFingerprint(layout, files), logSummary(layout, files)];
  return () => {
    if (memberFingerprint(layout, files) !== member) throw new DirectoryChangedError(layout.member);
    if (logSummary(layout, files) !== log) throw new DirectoryChangedError(layout.wal);
  };
}

/** Fingerprints the member directory. Omits the identity's status flags, which a waiting member changes itself. */
function memberFingerprint(layout: DataLayout, files: Files): string {
  if (!files.exists(layout.member)) return "";
  const inode = files.inodeOf(layout.member);
  try {
    const id = readIdentity(layout.identity, files)?.memberId ?? readProvisionalId(layout, files);
    return `${inode} ${files.exists(layout.identity)} ${id}`;
  } catch (error) {
    if (error instanceof ServerConfigError) return `${inode} ${error.message}`;
    throw error;
  }
}

function logSummary({ wal }: DataLayout, files: Files): string {
  return files.exists(wal) ? `${files.inodeOf(wal)} ${files.list(wal).some(isData)}` : "";
}
