// Tests recovery from permanent quorum loss: backing up one member's files, and restarting that member as a
// single-member cluster.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { KEELSON } from "../../support/repository.ts";

const KEYS = 40;

let cluster: Cluster;
let survivor: MemberProcess;
let dataDir = "";

before(async () => {
  cluster = await Cluster.start({ product: "keelson", size: 3, flags: [] });
  const [first] = cluster.members;
  assert.ok(first !== undefined);
  survivor = first;
  dataDir = survivor.dataDir;
  await using client = new Client({ endpoints: [survivor.clientUrl] });
  for (let number = 0; number < KEYS; number++) await client.put(`k${number}`, String(number));
  await client.get("k0"); // linearizable: the member has everything now
  await Promise.all(cluster.members.map((member) => member.kill()));
});
after(() => cluster.stop());

function save(file: string): string {
  return execFileSync(KEELSON, ["snapshot", "save", file, `--data-dir=${dataDir}`], {
    encoding: "utf8",
  });
}

test("snapshot save --data-dir saves all acknowledged writes offline, without changing the data", () => {
  const file = path.join(path.dirname(dataDir), "backup.db");
  assert.match(save(file), new RegExp(`: ${KEYS} keys, revision ${KEYS + 1}\n$`));
  const first = readFileSync(file);
  save(file);
  assert.ok(first.equals(readFileSync(file)));
});

test("--force-new-cluster keeps all acknowledged writes, accepts new writes, and applies only once", async () => {
  const { flags } = survivor;
  survivor.flags = [...flags, "--force-new-cluster"];
  for (const round of [1, 2]) {
    survivor.start();
    await survivor.ready();
    await using client = new Client({ endpoints: [survivor.clientUrl] });
    for (let number = 0; number < KEYS; number++)
      assert.equal(Buffer.from((await client.getKey(`k${number}`))?.value ?? []).toString(), String(number));
    await client.put("round", String(round));
    assert.equal((await client.cluster.members()).length, 1);
    await survivor.kill();
  }
  const { log } = survivor;
  assert.equal(log.match(/is now a single-member cluster/g)?.length, 1);
  assert.equal(log.match(/already applied and is ignored/g)?.length, 1);
});
