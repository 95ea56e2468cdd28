// Reads the origin and the revision of a backup. Applications import this index, so it must not load the store.
export { type BackupOrigin, originIn } from "../backup-origin.ts";
export { lastRevisionIn } from "../backup-revisions.ts";
export { BoltError, BoltFile, type ReadFile } from "../bolt/reader.ts";
