// Tests the detection of members whose data has diverged.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { EngineDirectory } from "../../../src/db/adapters/index.ts";
import { MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { FIRST_ENGINE } from "../../../src/db/replica/index.ts";
import { restoreSnapshot } from "../../../src/server/backup/restore.ts";
import { loadConfig } from "../../../src/server/config/server-config.ts";
import { dataLayout } from "../../../src/server/identity/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";

const put = (key: string) => ({ type: "put", request: { key: Buffer.from(key), value: new Uint8Array(1) } }) as const;

function writeBackup(file: string): void {
  const store = new Store(new MemoryEngine());
  store.apply(put("a"));
  store.commit(1);
  const pages = Buffer.concat([...store.backup().chunks]);
  writeFileSync(file, Buffer.concat([pages, createHash("sha256").update(pages).digest()]));
}

test("a member whose data differs from its peers' raises the CORRUPT alarm at startup", async () => {
  await using cluster = await Cluster.create({ product: "keelson", size: 3 });
  const file = path.join(cluster.directory, "backup");
  writeBackup(file);
  for (const { flags, name } of cluster.members) {
    const { config } = loadConfig(flags, {});
    const { identity } = await restoreSnapshot(file, config);
    if (name !== "m3") continue;
    const engines = new EngineDirectory(dataLayout(config).store, { identity, onFailure: assert.fail });
    const store = new Store(engines.open(FIRST_ENGINE));
    store.apply(put("other"));
    store.commit(store.appliedIndex);
    await engines.close();
  }
  for (const member of cluster.members) member.start();
  const first = cluster.member(0);
  await eventually("it is not ready", async () =>
    (await (await fetch(`${first.clientUrl}/readyz`)).text()).includes(
      "[-]data_corruption failed: alarm activated: CORRUPT",
    ),
  );
  await first.logs("CORRUPT alarm: the cluster refuses writes");
});
