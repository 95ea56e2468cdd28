// The data directory of a stopped single member, created by a restore, which needs no process.
import { writeFileSync } from "node:fs";
import path from "node:path";
import { MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { dataLayout, loadConfig, restoreSnapshot } from "../../../src/server/index.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

export const STORED_VALUE = "the stored value";

export type StoppedMember = Awaited<ReturnType<typeof stoppedMember>>;

/** Creates a member whose only key exists in the store, but not in the log. */
export async function stoppedMember() {
  const store = new Store(new MemoryEngine());
  store.apply({ type: "put", request: { key: Buffer.from("key"), value: Buffer.from(STORED_VALUE) } });
  store.commit(1);
  const backup = path.join(temporaryDirectory(), "backup.db");
  writeFileSync(backup, Buffer.concat([...store.backup().chunks]));
  const { config } = loadConfig([`--data-dir=${temporaryDirectory()}`], {});
  const { identity } = await restoreSnapshot(backup, config, { skipHashCheck: true });
  const layout = dataLayout(config);
  return { config, identity, layout, databaseFile: path.join(layout.store, "store-1", "1.sqlite") };
}
