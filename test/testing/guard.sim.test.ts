// The guard of keelson/testing: real work in simulated code fails the seed with its line, and repeatable work doesn't.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { generateKeyPairSync, pbkdf2, pbkdf2Sync, randomBytes, randomInt, sign } from "node:crypto";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createReadStream, readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer, get } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gzip, gzipSync } from "node:zlib";
import { type PassedSeed, simulate } from "../../src/testing/index.ts";

const server = createServer((_, response) => response.setHeader("connection", "close").end());
await once(server.listen(0, "127.0.0.1"), "listening");
after(() => server.close());
const { port } = server.address() as AddressInfo;
const url = `http://127.0.0.1:${port}/`;

const copies = { sleep, setTimeout, randomBytes };
const ignore = (): void => undefined;
const lines = readFileSync(import.meta.filename, "utf8").split("\n");

function runApp(main: () => unknown): Promise<void> {
  return simulate({ seeds: 1 }, (sim) => {
    sim.app("w", main);
    return sim.sleep(100);
  });
}

const REAL: readonly (readonly [call: string, deed: string, main: () => unknown])[] = [
  ["readFile", "used the real file system", () => readFile(import.meta.filename)],
  ["connect", "used a real socket", () => connect(port, "127.0.0.1").end().resume()],
  ["http.get", "used a real socket", () => get(url, (response) => response.resume())],
  ["fetch", "used a real socket", () => fetch(url)],
  ["fetch with a body", "used a real socket", () => fetch(url, { method: "POST", body: "text" })],
  ["lookup", "looked up a real host", () => lookup("localhost")],
  ["execFile", "started a real process or thread", () => execFile("true")],
  ["a copy of setTimeout", "started a real timer", () => copies.setTimeout.call(undefined, ignore, 1)],
  ["a copy of timers/promises", "started a real timer", () => copies.sleep(1)],
  ["a copy of randomBytes", "drew real random bytes", () => copies.randomBytes(8, ignore)],
  ["generateKeyPairSync", "drew real random bytes", () => generateKeyPairSync("ed25519")],
  ["crypto.subtle", "used Node's thread pool", () => crypto.subtle.digest("SHA-256", new Uint8Array(1))],
  ["pbkdf2", "used Node's thread pool", () => pbkdf2("password", "salt", 1, 8, "sha256", ignore)],
  ["gzip", "used Node's thread pool", () => gzip("text", ignore)],
];

for (const [call, deed, main] of REAL) {
  test(`${call} is named with its line`, async () => {
    const line = lines.findIndex((text) => text.startsWith(`  ["${call}",`)) + 1;
    await assert.rejects(runApp(main), ({ message }: Error) => {
      assert.ok(message.includes(`the app w ${deed} at ${import.meta.url}:${line}:`), message);
      return true;
    });
  });
}

test("no line is named if Node starts the work in a later turn", async () => {
  const failure = runApp(() => createReadStream(import.meta.filename).resume());
  await assert.rejects(failure, /the app w used the real file system in a callback of Node, whose caller is unknown/);
});

test("repeatable work passes", () => {
  const { privateKey } = generateKeyPairSync("ed25519");
  return runApp(async () => {
    pbkdf2Sync("password", "salt", 1, 8, "sha256");
    sign(null, gzipSync("text"), privateKey);
    await sleep(randomInt(10));
    await new Response(randomBytes(8)).text();
  });
});

test("a fake of fetch passes, and is put back", async (t) => {
  const fake = t.mock.method(globalThis, "fetch", async () => new Response("fake"));
  await runApp(async () => assert.equal(await (await fetch(url)).text(), "fake"));
  assert.notEqual(fake.mock.callCount(), 0);
  assert.equal(fetch, fake);
});

test("real work outside the simulation passes", async () => {
  let isOver = false;
  const simulation = runApp(ignore).finally(() => (isOver = true));
  while (!isOver) await readFile(import.meta.filename);
  await simulation;
});

test("a later seed that fails because of real work names it", async () => {
  const passed: PassedSeed[] = [];
  const onSeed = (seed: PassedSeed): void => void passed.push(seed);
  const simulation = simulate({ seeds: 2, onSeed }, () =>
    assert.ok(passed.length === 0 || copies.randomBytes(1, ignore)),
  );
  await assert.rejects(simulation, { message: /^seed 2 .*the test drew real random bytes at /s });
});

test("in any seed, nothing reaches a real server, also on a connection that is open", async (t) => {
  const requests = t.mock.fn();
  server.on("request", requests);
  const open = connect(port, "127.0.0.1").resume();
  await once(open, "connect");
  t.after(() => open.destroy());
  for (const send of [() => fetch(url), () => get(url), () => open.write("GET / HTTP/1.0\r\n\r\n")]) {
    let isLater = false;
    const simulation = simulate({ seeds: 2, onSeed: () => (isLater = true) }, async () => {
      if (isLater) await Promise.resolve().then<unknown>(send).catch(ignore);
    });
    await assert.rejects(simulation, /seed 2 .*used a real socket/);
  }
  await fetch(url);
  assert.equal(requests.mock.callCount(), 1);
});

test("an app that waited for real work doesn't go on in real time", async () => {
  const { promise: resumed, resolve } = Promise.withResolvers<number>();
  const failure = runApp(async () => {
    await copies.sleep(20);
    resolve(new Date().getUTCFullYear());
  });
  await assert.rejects(failure, /started a real timer/);
  assert.equal(await resumed, 2030, "its clock and timers are still simulated");
});
