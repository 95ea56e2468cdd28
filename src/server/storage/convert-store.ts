// The startup step that converts the lmdb store of an earlier release to SQLite.
//
// It precedes every other change to the data files. A member that lacks the space, or whose store is corrupt or too
// large, therefore exits with a directory that its previous release can still use.
import { convertEngine, lmdbEngines } from "../../db/adapters/index.ts";
import type { EventLog } from "../../db/member/index.ts";
import { recoveringStore } from "../../db/replica/index.ts";
import type { Recovered } from "../../db/wal/index.ts";
import type { DataLayout, MemberIdentity } from "../identity/index.ts";
import { memoryBudget } from "../process/memory-limit.ts";
import { processHost } from "../process-host.ts";
import { requireFreeSpace } from "./errors.ts";
import { readStores } from "./read-only-files.ts";

export interface ConversionInput {
  readonly identity: MemberIdentity;
  /** The log, which names the engine in use. */
  readonly recovered: Recovered;
  readonly log: Pick<EventLog, "info">;
}

/** Does nothing unless the store uses lmdb. Rejects like `recoveringStore`, and with StorageError. */
export async function convertStore(layout: DataLayout, input: ConversionInput): Promise<void> {
  if (lmdbEngines(layout.store).length === 0) return;
  const { identity, log } = input;
  const startedAt = performance.now();
  const engine = await verifiedEngine(layout, input);
  if (!lmdbEngines(layout.store).includes(engine)) return; // the others are obsolete, and are deleted later
  requireFreeSpace(layout.store); // on a full disk, the member serves reads from lmdb
  log.info("converting the store from lmdb to SQLite; the member starts afterwards");
  await convertEngine(layout.store, engine, identity);
  log.info({ ms: Math.round(performance.now() - startedAt) }, "converted the store from lmdb to SQLite");
}

/** Checks the store against its checksum and the log, frees the space of unfinished copies, and returns its name. */
async function verifiedEngine(layout: DataLayout, { identity, recovered }: ConversionInput): Promise<string> {
  const engines = readStores(layout, identity);
  try {
    const { capacityBytes } = memoryBudget();
    const recovering = recoveringStore({ recovered, engines, firstMembers: identity.firstMembers, capacityBytes });
    const { engine } = await processHost.scheduler.runTimeSliced(recovering);
    engines.removeUnfinishedCopies(engine);
    return engine;
  } finally {
    await engines.close();
  }
}
