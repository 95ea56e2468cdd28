// Benchmarks a login session store on an embedded member, and on Redis with a sync per write. Each request reads a
// random session and rewrites it with a new TTL. The products alternate, and each round prints a row, which shows
// whether throughput, memory and disk usage remain stable. Requires Linux.
// Usage: node bench/login-store.ts [live keys, default 100000; there are ten times as many requests]

import assert from "node:assert/strict";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import { Prng } from "../src/base/index.ts";
import type * as embedded from "../src/embedded/index.ts";
import { memberIn } from "../test/embedded/processes.ts";
import { freePorts } from "../test/support/cluster/ports.ts";
import { ROOT } from "../test/support/repository.ts";
import { temporaryDirectory } from "../test/support/temporary-directory.ts";
import { bundlePackage } from "./bundles.ts";
import { RedisServer, redisVersion } from "./locks/servers.ts";
import { anonymousBytes, bytesOnDisk } from "./peer/usage.ts";
import { repeat, times } from "./repeat.ts";

const TURNS = 5;
const CALLERS = 100;
const TTL_SECONDS = 86_400;

interface Side extends AsyncDisposable {
  readonly name: string;
  readonly pid: number;
  readonly directory: string;
  read(key: string): Promise<string | null | undefined>;
  write(key: string, value: string): Promise<unknown>;
}

const keys = Number(process.argv[2] ?? 100_000);
if (!Number.isInteger(keys) || keys < 1) {
  process.stderr.write(`login-store: "${process.argv[2]}" is not a number of keys\n`);
  process.exit(2);
}
bundlePackage();
const { open }: typeof embedded = await import(
  pathToFileURL(path.join(ROOT, "dist", "library", "embedded", "index.js")).href
);

await using standard = await keelson("defaults", {});
await using brief = await keelson("10 s of history", { "auto-compaction-retention": "10s" });
await using peer = await redis();
const sides = [standard, brief, peer];
/** 300 bytes that Redis can't compress away. */
const session = Buffer.from(crypto.getRandomValues(new Uint8Array(225))).toString("base64");
for (const side of sides) await repeat(CALLERS, times(keys), (number) => side.write(`session/${number}`, session));

console.log(`| requests so far | ${sides.map(({ name }) => name).join(" | ")} |\n|---|---:|---:|---:|`);
const requests = (10 * keys) / TURNS;
for (let turn = 1; turn <= TURNS; turn++) {
  const cells = [];
  for (const side of sides) cells.push(await measure(side, new Prng(turn)));
  console.log(`| ${turn * requests} | ${cells.join(" | ")} |`);
}

async function measure(side: Side, random: Prng): Promise<string> {
  const beganMs = performance.now();
  await repeat(CALLERS, times(requests), async () => {
    const key = `session/${random.integer({ from: 0, to: keys - 1 })}`;
    assert.equal(await side.read(key), session);
    await side.write(key, session);
  });
  const perSecond = (1000 * requests) / (performance.now() - beganMs);
  const figures = [perSecond, anonymousBytes(side.pid) / 2 ** 20, bytesOnDisk(side.directory) / 2 ** 20];
  return figures.map((figure) => Math.round(figure).toLocaleString("en")).join(" / ");
}

async function keelson(name: string, flags: Record<string, string>): Promise<Side> {
  const directory = temporaryDirectory();
  const db = await open({ dir: directory, shared: true, flags });
  return {
    name: `keelson, ${name}`,
    pid: memberIn(directory),
    directory,
    read: async (key) => (await db.getKey(key))?.text,
    write: (key, value) => db.put(key, value, { ttlSeconds: TTL_SECONDS }),
    [Symbol.asyncDispose]: () => db.stop(),
  };
}

async function redis(): Promise<Side> {
  const [port = 0] = await freePorts(1);
  const server = new RedisServer(port, ["--appendonly", "yes", "--appendfsync", "always", "--save", ""]);
  await server.start();
  const client = new Redis({ host: "127.0.0.1", port, enableAutoPipelining: true });
  return {
    name: `Redis ${redisVersion()}`,
    pid: server.pid ?? assert.fail("Redis is not running"),
    directory: server.directory,
    read: (key) => client.get(key),
    write: (key, value) => client.set(key, value, "EX", TTL_SECONDS),
    async [Symbol.asyncDispose]() {
      client.disconnect();
      await server.kill();
    },
  };
}
