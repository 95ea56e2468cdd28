// `keelson snapshot save --data-dir` and `keelson snapshot restore` for a simulated disk. They use the production code
// for the log, the store and the backup format. server/backup/ has their counterparts for real files.
import { createHash } from "node:crypto";
import { assert, runAllSteps } from "../../../base/index.ts";
import { restoreUsers } from "../../../db/auth/index.ts";
import { offlineReplica, replayLog } from "../../../db/member/index.ts";
import { BoltFile, commitsIn, originIn, type ReadFile } from "../../../db/mvcc/index.ts";
import {
  backupOfStore,
  beginRestoredLog,
  FIRST_ENGINE,
  openingStore,
  REVISION_BUMP,
  recoveryOfRestore,
  withAllCommitted,
} from "../../../db/replica/index.ts";
import { Wal, type Work } from "../../../db/wal/index.ts";
import {
  backupClusterOf,
  firstIdentity,
  identityText,
  type MemberIdentity,
  readIdentity,
} from "../../../server/start/index.ts";
import { DATA_LAYOUT, type VirtualConfig } from "../members/config.ts";
import { SEGMENT_BYTES } from "./log-disk.ts";
import { logFileIn, storeFileIn } from "./mount.ts";
import { VirtualFiles } from "./virtual-files.ts";

/** Returns a backup that contains the whole log of the member on `disk`, which is not changed. */
export function saveBackup(disk: VirtualFiles, config: VirtualConfig): Uint8Array {
  const copy = disk.copy();
  const identity = readIdentity(DATA_LAYOUT.identity, copy);
  assert(identity !== undefined, "a backup is taken from a member's directory");
  const { wal, recovered } = openLog(copy, identity);
  const { engines } = storeFileIn(copy, DATA_LAYOUT.store);
  const replica = offlineReplica(config, { ...identity, wal, recovered: withAllCommitted(recovered), engines });
  replayLog(replica);
  replica.flush(0);
  return Buffer.concat([...backupOfStore(replica.watchable.store, backupClusterOf(identity)).chunks]);
}

/** Returns a new disk with the initial member that `config` describes, restored from `backup` with default options. */
export function restoreBackup(backup: Uint8Array, config: VirtualConfig): VirtualFiles {
  const disk = new VirtualFiles();
  const identity = { ...firstIdentity(config, createHash("sha256").update(backup).digest("hex")), logCreated: true };
  const read: ReadFile = (at, length) => backup.slice(at, at + length);
  const content = new BoltFile(read);
  const storeFile = Object.assign(storeFileIn(disk, DATA_LAYOUT.store), { owner: identity.memberId });
  const engine = storeFile.engines.open(FIRST_ENGINE);
  for (const writes of commitsIn(content)) engine.commit(writes);
  const store = runAllSteps(openingStore(engine, Number.POSITIVE_INFINITY));
  store.forgetCluster();
  restoreUsers(store, (bucket) => content.rows(bucket));
  const { wal, repairs } = openLog(disk, identity);
  const recovery = recoveryOfRestore(originIn(read), { bump: REVISION_BUMP, token: config.initialClusterToken });
  const firstAppend = beginRestoredLog(store, wal, { firstMembers: identity.firstMembers, recovery });
  storeFile.engines.prepareFlush()();
  for (const work of [repairs, firstAppend]) if (work !== undefined) perform(disk, work);
  disk.write(DATA_LAYOUT.identity, identityText(identity));
  return disk.copy(); // in which everything is synced
}

function openLog(disk: VirtualFiles, identity: MemberIdentity): ReturnType<typeof Wal.open> {
  const { files } = logFileIn(disk, DATA_LAYOUT.wal).segments;
  return Wal.open(files, { identity, nonce: 0, segmentBytes: SEGMENT_BYTES });
}

function perform(disk: VirtualFiles, work: Work): void {
  const { segments } = logFileIn(disk, DATA_LAYOUT.wal);
  segments.beginBackground(work);
  segments.finishBackground()?.done();
}
