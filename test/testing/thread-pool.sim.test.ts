// Tests that file reads, crypto and zlib in simulated code return Node's results, and complete in virtual time.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import nodeCrypto from "node:crypto";
import fs from "node:fs";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { promisify } from "node:util";
import zlib from "node:zlib";
import { simulate } from "../../src/testing/index.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const folder = temporaryDirectory();
const file = path.join(folder, "large.txt");
const link = path.join(folder, "link");
const missing = path.join(folder, "missing");
const content = Buffer.from(Array.from({ length: 40_000 }, (_, at) => at).join());
fs.writeFileSync(file, content);
fs.symlinkSync(file, link);

const { subtle } = crypto;
const bytes = new Uint8Array(16).fill(7);
const { privateKey, publicKey } = nodeCrypto.generateKeyPairSync("ed25519");
const gzipEarly = promisify(zlib.gzip);
const failureOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => "no error",
    ({ name, code, message }) => ({ name, code, message }),
  );

const WORK: Record<string, () => Promise<unknown>> = {
  "readFile with a callback": () => promisify(fs.readFile)(file, "utf8"),
  "readFile with a promise": () => readFile(file),
  "other reads": async () => [
    (await fs.promises.stat(link)).size,
    (await promisify(fs.lstat)(link)).isSymbolicLink(),
    await fs.promises.readdir(folder),
    await fs.promises.readlink(link),
    await promisify(fs.realpath)(link),
    await fs.promises.access(file),
    await promisify(fs.exists)(missing),
  ],
  "a descriptor": async () => {
    const fd = await promisify(fs.open)(file, "r");
    const first = await promisify(fs.read)(fd, Buffer.alloc(4), 0, 4, 2);
    const second = await new Promise((resolve) => fs.read(fd, (...outcome) => resolve(outcome)));
    const { size } = await promisify(fs.fstat)(fd);
    fs.close(fd);
    return [first, second, size];
  },
  "a read stream": () => buffer(fs.createReadStream(file, { start: 5 })),
  "file errors": async () => [
    await failureOf(readFile(missing)),
    await failureOf(promisify(fs.stat)(missing)),
    await failureOf(buffer(fs.createReadStream(missing))),
    await failureOf(readFile(file, { signal: AbortSignal.abort() })),
    assert.throws(() => fs.readFile(file, "none" as "utf8", () => assert.fail("called")), TypeError),
  ],
  "key derivation": async () => [
    await promisify(nodeCrypto.scrypt)("password", "salt", 8),
    await promisify(nodeCrypto.pbkdf2)("password", "salt", 1, 8, "sha256"),
    await promisify(nodeCrypto.hkdf)("sha256", "key", "salt", "info", 8),
  ],
  signatures: async () => {
    const signature = await promisify(nodeCrypto.sign)(null, bytes, privateKey);
    return [signature, await promisify(nodeCrypto.verify)(null, bytes, publicKey, signature)];
  },
  "crypto.subtle": async () => {
    const secret = await subtle.importKey("raw", bytes, "PBKDF2", false, ["deriveKey"]);
    const derivation = { name: "PBKDF2", hash: "SHA-256", salt: bytes, iterations: 1 };
    const key = await subtle.deriveKey(derivation, secret, { name: "AES-GCM", length: 128 }, true, [
      "encrypt",
      "decrypt",
    ]);
    const cipher = { name: "AES-GCM", iv: bytes };
    const sealed = await subtle.encrypt(cipher, key, bytes);
    return [sealed, await subtle.decrypt(cipher, key, sealed), await subtle.exportKey("jwk", key)];
  },
  "crypto.subtle errors": async () => [
    await failureOf(subtle.digest("none", bytes)),
    await failureOf(subtle.digest("SHA-256", "text" as never)),
  ],
  "a JWT signed with jose": async () => {
    const { SignJWT, jwtVerify } = await import("jose");
    const token = await new SignJWT({ sub: "a" }).setProtectedHeader({ alg: "HS256" }).sign(bytes);
    return [token, (await jwtVerify(token, bytes)).payload];
  },
  "zlib, including a function saved before the run": async () => [
    await promisify(zlib.gunzip)(await gzipEarly(content)),
    await promisify(zlib.brotliDecompress)(await promisify(zlib.brotliCompress)("text")),
    await promisify(zlib.zstdDecompress)(await promisify(zlib.zstdCompress)("text")),
    await failureOf(promisify(zlib.gunzip)("no gzip")),
  ],
  "zlib streams": () => buffer(fs.createReadStream(file).pipe(zlib.createGzip()).pipe(zlib.createGunzip())),
};

for (const [name, work] of Object.entries(WORK)) {
  test(`simulated thread pool work matches Node and takes virtual time: ${name}`, async () => {
    const expected = await work();
    const durations = new Set<number>();
    await simulate({ seeds: 2 }, async () => {
      const beganMs = performance.now();
      assert.deepEqual(await work(), expected);
      durations.add(Math.round(performance.now() - beganMs));
    });
    assert.equal(durations.size, 1);
    assert.ok(!durations.has(0));
  });
}

test("Express can send a file in a simulation", () => {
  const entry = path.join(temporaryDirectory(), "web.cjs");
  const express = JSON.stringify(path.join(ROOT, "node_modules", "express"));
  const handler = `(_, response) => response.sendFile("large.txt", { root: ${JSON.stringify(folder)} })`;
  fs.writeFileSync(entry, `require(${express})().get("/", ${handler}).listen(3000);`);
  return simulate({ seeds: 2 }, async (sim) => {
    sim.app("web", entry);
    await sim.sleep(100);
    assert.equal(await (await fetch("http://web:3000/")).text(), String(content));
  });
});

test("a pause defers the result of a file read, and a crash drops it and closes the file", () =>
  simulate({ seeds: 1 }, async (sim) => {
    const ended: string[] = [];
    let fd = -1;
    for (const kind of ["pause", "crash"] as const)
      sim.app(kind, async () => {
        if (kind === "crash") fd = await promisify(fs.open)(file, "r");
        const read = readFile(file);
        sim.inflict({ kind, target: kind, ms: kind === "pause" ? 200 : 9000 });
        await read;
        ended.push(kind);
      });
    await sim.sleep(100);
    assert.deepEqual(ended, []);
    assert.throws(() => fs.fstatSync(fd), { code: "EBADF" });
    await sim.sleep(200);
    assert.deepEqual(ended, ["pause"]);
  }));

test("a simulated fs callback keeps its AsyncLocalStorage context", () =>
  simulate({ seeds: 1 }, async () => {
    const storage = new AsyncLocalStorage<string>();
    const store = new Promise((resolve) => storage.run("kept", () => fs.stat(file, () => resolve(storage.getStore()))));
    assert.equal(await store, "kept");
  }));

test("a mocked readFile takes precedence over the simulated version", (t) => {
  t.mock.method(fs.promises, "readFile", async () => "mocked");
  return simulate({ seeds: 1 }, async () => assert.equal(await fs.promises.readFile(missing), "mocked"));
});
