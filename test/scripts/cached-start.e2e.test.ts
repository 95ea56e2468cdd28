// The code cache of the bundled programs (scripts/bundle/cached-start.mjs), with a small program in their place.
import assert from "node:assert/strict";
import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { runInNamespaces, withoutNamespaces } from "../support/namespaces.ts";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const root = { skip: process.geteuid?.() !== 0 && "needs root" };
const OTHER_UID = 4321;

/** A preload script that prints whether the program was compiled or loaded from the cache. */
const SPY = `const vm = require("node:vm");
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    console.log(options.cachedData === undefined ? "compiled" : this.cachedDataRejected ? "rejected" : "cached");
  }
};`;
const [COMPILED, CACHED] = ["compiled\nhello\n", "cached\nhello\n"];

class Installation {
  readonly home = temporaryDirectory();
  readonly script = path.join(this.home, "keelson-test.js");
  readonly cache = path.join(this.home, ".cache", "keelson", `code-${process.geteuid?.()}`);

  constructor() {
    copyFileSync(path.join(ROOT, "scripts/bundle/cached-start.mjs"), path.join(this.home, "keelson-test.mjs"));
    writeFileSync(path.join(this.home, "spy.cjs"), SPY);
    this.install('console.log("hello"); importMeta.saveCode();');
  }

  /** The only file of the cache. */
  get file(): string {
    const [name = assert.fail("the cache is empty"), ...others] = readdirSync(this.cache);
    assert.deepEqual(others, []);
    return path.join(this.cache, name);
  }

  install(body: string): void {
    writeFileSync(this.script, `(async function (require, importMeta) {\n${body}\n})`);
  }

  start(env: NodeJS.ProcessEnv = {}): ReturnType<typeof runProgram> {
    const options = { cwd: this.home, env: { HOME: this.home, ...env }, inheritsEnv: false };
    return runProgram(process.execPath, ["--require", "./spy.cjs", "keelson-test.mjs"], options);
  }

  /** The output of a start that succeeds. */
  async run(env?: NodeJS.ProcessEnv): Promise<string> {
    const { status, stdout, stderr } = await this.start(env);
    assert.deepEqual({ status, stderr }, { status: 0, stderr: "" });
    return stdout;
  }
}

async function withFilledCache(): Promise<Installation> {
  const installation = new Installation();
  assert.equal(await installation.run(), COMPILED);
  return installation;
}

test("the second start uses the code cache and does not rewrite it", async () => {
  const program = await withFilledCache();
  const { ino } = statSync(program.file);
  assert.equal(await program.run(), CACHED);
  assert.equal(statSync(program.file).ino, ino);
});

test("a changed program of the same length never runs stale cached code, even from a renamed cache file", async () => {
  const program = await withFilledCache();
  const old = path.join(program.home, "old");
  renameSync(program.file, old);
  program.install('console.log("world"); importMeta.saveCode();');
  assert.equal(await program.run(), "compiled\nworld\n");
  renameSync(old, program.file);
  assert.equal(await program.run(), "compiled\nworld\n");
});

test("starts with different Node options use separate code cache files", async () => {
  const program = await withFilledCache();
  const options = { NODE_OPTIONS: "--max-old-space-size=300" };
  const outputs = [await program.run(options), await program.run(), await program.run(options)];
  assert.deepEqual(outputs, [COMPILED, CACHED, CACHED]);
});

for (const [damage, damaged] of Object.entries<(bytes: Buffer) => Uint8Array>({
  "a flipped bit": (bytes) => bytes.map((byte, at) => (at === bytes.length >> 1 ? byte ^ 1 : byte)),
  "only its first half": (bytes) => bytes.subarray(0, bytes.length >> 1),
  "only zeros": (bytes) => bytes.fill(0),
  "no bytes": () => new Uint8Array(),
})) {
  test(`a code cache file with ${damage} is replaced`, async () => {
    const program = await withFilledCache();
    writeFileSync(program.file, damaged(readFileSync(program.file)));
    assert.deepEqual([await program.run(), await program.run()], [COMPILED, CACHED]);
  });
}

test("a code cache file that other users can write is replaced", async () => {
  const program = await withFilledCache();
  chmodSync(program.file, 0o620);
  assert.deepEqual([await program.run(), await program.run()], [COMPILED, CACHED]);
});

test("a code cache file owned by another user is replaced", root, async () => {
  const program = await withFilledCache();
  chownSync(program.file, OTHER_UID, OTHER_UID);
  assert.deepEqual([await program.run(), await program.run()], [COMPILED, CACHED]);
});

for (const { kind, options = {}, change } of [
  { kind: "that others can write", change: (cache: string) => chmodSync(cache, 0o707) },
  { kind: "of another user", options: root, change: (cache: string) => chownSync(cache, OTHER_UID, OTHER_UID) },
  {
    kind: "that is a link",
    change(cache: string) {
      renameSync(cache, `${cache}-target`);
      symlinkSync(`${cache}-target`, cache);
    },
  },
]) {
  test(`a code cache directory ${kind} is neither read nor written`, options, async () => {
    const program = await withFilledCache();
    const { ino } = statSync(program.file);
    change(program.cache);
    assert.equal(await program.run(), COMPILED);
    assert.equal(statSync(program.file).ino, ino);
  });
}

test("a bundled program runs without HOME, with an unwritable HOME, and with the code cache disabled", async () => {
  const program = new Installation();
  // Root can write to any directory, but not below a file.
  for (const env of [{ HOME: undefined }, { HOME: program.script }, { NODE_DISABLE_COMPILE_CACHE: "1" }])
    assert.deepEqual([await program.run(env), await program.run(env)], [COMPILED, COMPILED]);
  assert.ok(!existsSync(program.cache));
});

test("a read-only code cache is used, and a full disk keeps no temporary file", { skip: withoutNamespaces }, () => {
  const { home } = new Installation();
  const script = `node=$1
    run() { env -i HOME=$PWD/disk "$node" --require ./spy.cjs keelson-test.mjs || exit; }
    mkdir disk && mount -t tmpfs -o ro,size=64k tmpfs disk || exit
    run
    mount -o remount,rw disk && ! cat /dev/zero >disk/filler 2>/dev/null || exit
    run
    rm disk/filler && find disk -type f
    run
    mount -o remount,ro disk || exit
    run`;
  const { stdout, stderr } = runInNamespaces(script, { args: [process.execPath], cwd: home });
  assert.deepEqual({ stdout, stderr }, { stdout: COMPILED.repeat(3) + CACHED, stderr: "" });
});

test("the code cache location prefers NODE_COMPILE_CACHE, then XDG_CACHE_HOME, then HOME", async () => {
  const program = new Installation();
  await program.run({ XDG_CACHE_HOME: "xdg", NODE_COMPILE_CACHE: "chosen" });
  await program.run({ XDG_CACHE_HOME: "other" });
  const exists = (base: string): boolean => existsSync(path.join(program.home, base, path.basename(program.cache)));
  assert.deepEqual(["chosen", "xdg/keelson", "other/keelson", ".cache/keelson"].map(exists), [
    true,
    false,
    true,
    false,
  ]);
});

test("concurrent starts leave exactly one complete code cache file", async () => {
  const program = new Installation();
  // The first start runs two others halfway through its write.
  program.install(`const fs = require("node:fs");
    if (!process.env.IS_SECOND) fs.writeFileSync = (file, bytes) => {
      fs.writeSync(file, bytes.subarray(0, 100));
      const words = [...process.execArgv, process.argv[1]];
      for (const _ of [1, 2])
        require("node:child_process").execFileSync(process.execPath, words, { stdio: "inherit", env: { ...process.env, IS_SECOND: "1" } });
      fs.writeSync(file, bytes.subarray(100));
    };
    importMeta.saveCode();`);
  assert.deepEqual([await program.run(), await program.run()], ["compiled\ncompiled\ncached\n", "cached\n"]);
  assert.ok(program.file);
});

test("the code cache keeps only the twelve newest files", async () => {
  const program = new Installation();
  mkdirSync(program.cache, { recursive: true, mode: 0o700 });
  const names = Array.from({ length: 20 }, (_, at) => `keelson-old-${at}`);
  for (const [at, name] of names.entries()) {
    writeFileSync(path.join(program.cache, name), "");
    utimesSync(path.join(program.cache, name), at, at);
  }
  assert.deepEqual([await program.run(), await program.run()], [COMPILED, CACHED]);
  const kept = readdirSync(program.cache);
  assert.deepEqual([names.filter((name) => kept.includes(name)), kept.length], [names.slice(-11), 12]);
});

test("a program run from the code cache keeps its exit status and stack traces", async () => {
  const program = new Installation();
  for (const [ending, expected, trace] of [
    ["process.exitCode = 2;", 2, /^$/],
    ['(function fail() { throw new Error("bug"); })();', 1, /at fail \(.*keelson-test\.js:3:\d+\)/],
    ["await new Promise(() => {});", 13, /unsettled top-level await/],
  ] as const) {
    program.install(`importMeta.saveCode();\n${ending}`);
    await program.start();
    const { status, stdout, stderr } = await program.start();
    assert.deepEqual({ status, stdout }, { status: expected, stdout: "cached\n" });
    assert.match(stderr, trace);
  }
});

test("root creates no cache in another user's home directory", root, async () => {
  const installation = new Installation();
  chownSync(installation.home, OTHER_UID, OTHER_UID);
  assert.equal((await installation.start()).stdout, COMPILED);
  assert.equal(existsSync(path.join(installation.home, ".cache")), false);
});
