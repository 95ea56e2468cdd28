// Exports keys from etcd, imports them into Keelson, and verifies every byte. Prints the time and peak memory of each
// command. Needs etcd and GNU time.
//
//     node bench/export-import.ts [KEYS [LARGE_VALUES]]

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { statSync } from "node:fs";
import path from "node:path";
import { Client, op } from "../src/client/index.ts";
import { Cluster } from "../test/support/cluster/cluster.ts";
import { KEELSON } from "../test/support/repository.ts";
import { runProgram } from "../test/support/run-program.ts";
import { bundlePrograms } from "./bundles.ts";

const keys = Number(process.argv[2] ?? 100_000);
const largeValues = Number(process.argv[3] ?? keys / 1000);

/** The 1 MB values are consecutive, which is the worst case for paging. */
function isLarge(index: number): boolean {
  return index >= keys / 2 && index < keys / 2 + largeValues;
}

/** Every seventh key and every second value is binary. Small values have about 100 bytes. */
function pairAt(index: number): { readonly key: Buffer; readonly value: Buffer } {
  const key = Buffer.from(`key/${String(index).padStart(8, "0")}${index % 7 === 0 ? "\0\xff" : ""}`, "latin1");
  const outputLength = isLarge(index) ? 1_000_000 : 100;
  const random = createHash("shake128", { outputLength }).update(key).digest();
  if (index % 2 === 0) return { key, value: random };
  return { key, value: Buffer.from(`\ufeff"é😀\r\n${random.toString("hex", 0, outputLength / 2)}`) };
}

async function fill({ endpoints }: Cluster): Promise<void> {
  await using client = new Client({ endpoints, requestTimeoutMs: 60_000 });
  const puts = [];
  for (let index = 0; index < keys; index++) {
    const { key, value } = pairAt(index);
    puts.push(op.put(key, value));
    if (puts.length === 128 || isLarge(index) || index === keys - 1) await client.txn({ do: puts.splice(0) }).commit();
  }
}

async function verify({ endpoints }: Cluster): Promise<void> {
  await using client = new Client({ endpoints, requestTimeoutMs: 60_000 });
  let index = 0;
  for await (const kv of client.list("")) {
    const { key, value } = pairAt(index++);
    assert.ok(key.equals(kv.key) && value.equals(kv.value), `${kv.keyText} differs`);
  }
  assert.equal(index, keys);
}

async function measure(label: string, { endpoints }: Cluster, command: string): Promise<void> {
  const script = `/usr/bin/time -f '%e %M' "$0" ${command}`;
  const options = { cwd: etcd.directory, env: { KEELSON_ENDPOINTS: endpoints }, timeoutMs: 3_600_000 };
  const { status, stderr } = await runProgram("sh", ["-c", script, KEELSON], options);
  assert.equal(status, 0, stderr);
  const [seconds, kibibytes] = stderr.trim().split(/\s/).slice(-2);
  console.log(`${keys} keys, ${label}: ${seconds} s, ${Math.round(Number(kibibytes) / 1024)} MiB`);
}

bundlePrograms();
await using etcd = await Cluster.start({ product: "etcd" });
await using keelson = await Cluster.start({ product: "keelson" });
await fill(etcd);
await measure("export from etcd", etcd, "export > keys.jsonl");
await measure("import into Keelson", keelson, "import keys.jsonl");
await verify(keelson);
await measure("import without changes", keelson, "import keys.jsonl");
await measure("export from Keelson", keelson, "export > copy.jsonl && cmp keys.jsonl copy.jsonl");
const { size } = statSync(path.join(etcd.directory, "keys.jsonl"));
console.log(`${keys} keys with ${largeValues} values of 1 MB are identical; the file has ${size} bytes`);
