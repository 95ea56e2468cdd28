// Tests that keelson/testing fails a seed at unsimulated work and names the source line, but allows deterministic work.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { generateKeyPairSync, pbkdf2, pbkdf2Sync, randomBytes, randomInt, sign } from "node:crypto";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createWriteStream, readFileSync } from "node:fs";
import { open, readFile, writeFile } from "node:fs/promises";
import { createServer, get } from "node:http";
import { type AddressInfo, connect, Server } from "node:net";
import path from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createGzip, gzipSync } from "node:zlib";
import { Etcd3 } from "etcd3";
import { Client } from "../../src/client/index.ts";
import { type PassedSeed, simulate } from "../../src/testing/index.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const server = createServer((_, response) => response.setHeader("connection", "close").end());
await once(server.listen(0, "127.0.0.1"), "listening");
after(() => server.close());
const { port } = server.address() as AddressInfo;
const url = `http://127.0.0.1:${port}/`;

const copies = { sleep, setTimeout, randomBytes, readFile, pbkdf2 };
const scratch = path.join(temporaryDirectory(), "scratch");
const early = { gzip: createGzip(), client: new Client({ endpoints: [url] }) };
const AES = { name: "AES-GCM", length: 128 };
const ignore = (): void => undefined;
const lines = readFileSync(import.meta.filename, "utf8").split("\n");

function runApp(main: () => unknown): Promise<void> {
  return simulate({ seeds: 1 }, (sim) => {
    sim.app("w", main);
    return sim.sleep(100);
  });
}

const REAL: readonly (readonly [call: string, action: string, main: () => unknown])[] = [
  ["writeFile", "used the real file system", () => writeFile(scratch, "")],
  ["a FileHandle", "used the real file system", async () => (await open(import.meta.filename)).close()],
  ["a copy of readFile", "used the real file system", () => copies.readFile(import.meta.filename)],
  ["connect", "used a real socket", () => connect(port, "127.0.0.1").end().resume()],
  ["http.get", "used a real socket", () => get(url, (response) => response.resume())],
  ["fetch", "used a real socket", () => fetch(url)],
  ["fetch with a body", "used a real socket", () => fetch(url, { method: "POST", body: "text" })],
  ["lookup", "looked up a real host", () => lookup("localhost")],
  ["execFile", "started a real process or thread", () => execFile("true")],
  ["a copy of setTimeout", "started a real timer", () => copies.setTimeout.call(undefined, ignore, 1)],
  ["a copy of timers/promises", "started a real timer", () => copies.sleep(1)],
  ["a copy of randomBytes", "generated real random bytes", () => copies.randomBytes(8, ignore)],
  ["generateKeyPairSync", "generated real random bytes", () => generateKeyPairSync("ed25519")],
  ["subtle.generateKey", "generated real random bytes", () => crypto.subtle.generateKey(AES, false, ["encrypt"])],
  ["a copy of pbkdf2", "used Node's thread pool", () => copies.pbkdf2("password", "salt", 1, 8, "sha256", ignore)],
  ["a pre-existing gzip stream", "used a zlib stream that was created before the run", () => early.gzip.write("text")],
  ["an early client", "used a client that was created before the run,", () => early.client.put("a", "b").catch(ignore)],
];

for (const [call, action, main] of REAL) {
  test(`the guard against unsimulated work reports the source line of ${call}`, async () => {
    const line = lines.findIndex((text) => text.startsWith(`  ["${call}",`)) + 1;
    await assert.rejects(runApp(main), ({ message }: Error) => {
      assert.ok(message.includes(`the app w ${action} at ${import.meta.url}:${line}:`), message);
      return true;
    });
  });
}

const ADVICE: readonly (readonly [call: string, advice: RegExp, main: () => unknown])[] = [
  ["http.get", /Only the global fetch .* adapter: "fetch"/, () => get(url)],
  [
    "etcd3",
    /etcd3 can't reach .* use the Client of keelson/,
    () => new Etcd3({ hosts: new URL(url).host }).get("key").string(),
  ],
  ["a socket", /Replace the code or library/, () => connect(port, "127.0.0.1")],
  ["a server", /Only a node:http server/, () => new Server().listen(0, "127.0.0.1")],
  ["a file write", /Use a synchronous function/, () => writeFile(scratch, "")],
  [
    "a saved function reference",
    /saved before the run .* entry file/,
    () => copies.pbkdf2("password", "salt", 1, 8, "sha256", ignore),
  ],
  ["an update on a pre-existing client", /created during a run .* entry file/, () => early.client.increment("visits")],
  ["a watch on a pre-existing client", /created during a run .* entry file/, () => early.client.watch("key")],
];

for (const [call, advice, main] of ADVICE)
  test(`the guard against unsimulated work gives specific advice for ${call}`, () =>
    assert.rejects(runApp(main), advice));

test("using a client from an earlier run fails the seed", async () => {
  let client: Client | undefined;
  const failure = runApp(() => {
    client ??= new Client({ endpoints: [url] });
    return client.put("key", "value");
  });
  await assert.rejects(failure, /the app w used a client that was created in an earlier run, at /);
});

test("the guard reports no source line if Node starts the real I/O asynchronously", async () => {
  const failure = runApp(() => createWriteStream(scratch).end());
  await assert.rejects(failure, /the app w used the real file system in a Node\.js callback, whose caller is unknown/);
});

test("the guard allows deterministic crypto, zlib and timer calls", () => {
  const { privateKey } = generateKeyPairSync("ed25519");
  return runApp(async () => {
    pbkdf2Sync("password", "salt", 1, 8, "sha256");
    sign(null, gzipSync("text"), privateKey);
    await sleep(randomInt(10));
    await new Response(randomBytes(8)).text();
  });
});

test("a mocked fetch is allowed in a simulation, and is restored afterwards", async (t) => {
  const fake = t.mock.method(globalThis, "fetch", async () => new Response("fake"));
  await runApp(async () => assert.equal(await (await fetch(url)).text(), "fake"));
  assert.notEqual(fake.mock.callCount(), 0);
  assert.equal(fetch, fake);
});

test("real I/O outside the simulation does not trigger the guard", async () => {
  let isOver = false;
  const simulation = runApp(ignore).finally(() => (isOver = true));
  while (!isOver) await readFile(import.meta.filename);
  await simulation;
});

test("unsimulated work is reported as the cause when a later seed fails", async () => {
  const passed: PassedSeed[] = [];
  const onSeed = (seed: PassedSeed): void => void passed.push(seed);
  const simulation = simulate({ seeds: 2, onSeed }, () =>
    assert.ok(passed.length === 0 || copies.randomBytes(1, ignore)),
  );
  await assert.rejects(simulation, { message: /^seed 2 .*the test generated real random bytes at /s });
});

test("no seed can reach a real server, even over an already open connection", async (t) => {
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

test("an app that awaited a real timer resumes in virtual time", async () => {
  const { promise: resumed, resolve } = Promise.withResolvers<number>();
  const failure = runApp(async () => {
    await copies.sleep(20);
    resolve(new Date().getUTCFullYear());
  });
  await assert.rejects(failure, /started a real timer/);
  assert.equal(await resumed, 2030, "its clock and timers are still simulated");
});
