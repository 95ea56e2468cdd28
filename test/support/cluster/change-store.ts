// Makes the data of a stopped member differ from that of its cluster.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { DiskEngine } from "../../../src/db/adapters/index.ts";
import { Store } from "../../../src/db/mvcc/index.ts";

/** Adds a row with a valid checksum, as a bug would. Only the comparison with other members finds it. */
export async function changeStore(directory: string): Promise<void> {
  for (const entry of readdirSync(directory, { withFileTypes: true }).filter((each) => each.isDirectory())) {
    const engine = new DiskEngine(path.join(directory, entry.name), { onFailure: assert.fail });
    const store = new Store(engine);
    store.putMeta("stray", Uint8Array.of(1));
    store.commit(store.appliedIndex);
    await engine.close();
  }
}
