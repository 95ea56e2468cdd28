// Saves backup files for the CLI and for embedded mode, without destroying the last copy of any data. Start reading at
// supersession.ts.
export { NotABackupError, timeInName } from "./destination.ts";
export { type BackupStream, memberBackup, type SavedBackup, saveBackupFile } from "./save.ts";
export { type BackupSummary, describeBackup, isRollback, isSameHistory, supersedes } from "./supersession.ts";
