// The image of deploy/Containerfile: its files, and its commands as PID 1 of a container.
import assert from "node:assert/strict";
import { globSync, lstatSync, readFileSync } from "node:fs";
import { totalmem } from "node:os";
import path from "node:path";
import { before, describe, test } from "node:test";
import { Section } from "../docs/manual/page.ts";
import { MemoryCgroup, skipWithoutCgroups } from "./cgroup.ts";
import { buildImage, type Container, type ContainerOptions, type Image, skipWithoutImage } from "./image.ts";

const MIB = 1024 * 1024;
const DATA = "/var/lib/keelson";

let image: Image;

describe("container image", { skip: skipWithoutImage() }, () => {
  before(async () => {
    image = await buildImage();
  });

  test("is smaller than 70 MB when compressed", (t) => {
    t.diagnostic(`${image.compressedBytes} bytes`);
    assert.ok(image.compressedBytes < 70_000_000, `${image.compressedBytes} bytes`);
  });

  test("the image contains no executables except Node and Keelson, and its user owns only the data directory", () => {
    const files = globSync("**", { cwd: image.root }).sort();
    const where = (holds: (stats: { mode: number; uid: number; isFile(): boolean }) => boolean): string[] =>
      files.filter((file) => holds(lstatSync(path.join(image.root, file))));
    const executables = where((stats) => stats.isFile() && (stats.mode & 0o111) !== 0);
    assert.deepEqual(
      executables.filter((file) => !/\.(so(\.\d+)*|node)$/.test(file)),
      ["usr/local/bin/keelson", "usr/local/bin/node"],
    );
    assert.deepEqual(image.config.user, { uid: 65532, gid: 65532 });
    assert.deepEqual(
      where(({ uid }) => uid !== 0),
      ["var/lib/keelson"],
    );
    assert.deepEqual(
      where(({ mode }) => (mode & 0o6022) !== 0),
      ["tmp"],
    );
    assert.deepEqual(
      where(({ mode }) => (mode & 0o004) === 0),
      [],
    );
  });

  test("the image includes the licenses of its components", () => {
    for (const [file, text] of [
      ["opt/keelson/LICENSE", /Apache License/],
      ["opt/keelson/dist/LICENSES.txt", /^commander .*^preact .*Open Font License/ms],
      ["opt/keelson/dist/keelson.cdx.json", /"pkg:npm\/jose@/],
      ["opt/keelson/node_modules/@node-rs/bcrypt/LICENSE", /MIT/],
      ["usr/share/doc/node/LICENSE", /Node\.js contributors/],
      ["usr/share/doc/libc6/copyright", /LGPL-2\.1/],
      ["usr/share/doc/libstdc++6/copyright", /GCC RUNTIME LIBRARY EXCEPTION/],
      ["usr/share/common-licenses/LGPL-2.1", /LESSER GENERAL PUBLIC LICENSE/],
      ["var/lib/dpkg/status.d/libc6", /^Version: \d/m],
    ] as const)
      assert.match(readFileSync(path.join(image.root, file), "utf8"), text, file);
  });

  test("serves by default, stops cleanly on SIGTERM, and keeps its data in the volume", async () => {
    const mounts = [{ source: image.newVolume(), target: DATA }];
    await using first = await serve({ mounts });
    await runOnNetworkOf(first, ["put", "greeting", "hello"]);
    assert.equal(await first.stop("SIGTERM"), 0);
    assert.match(first.stderr, /"msg":"stopped"}\n$/);
    assert.doesNotMatch(first.stderr, /^(?!{"level":"info").+/m);
    await using second = await serve({ mounts });
    assert.equal(await runOnNetworkOf(second, ["get", "greeting"]), "greeting\nhello\n");
  });

  test("the image runs the serve command from docs/operate/install.md", async () => {
    const { text } = new Section("install", "Run the image").next();
    const args = /keelson (serve .*)/.exec(text.replaceAll(/\\\n */g, ""))?.[1]?.split(" ") ?? assert.fail(text);
    await using member = await serve({ args, mounts: [{ source: image.newVolume(), target: DATA }] });
    assert.equal(await runOnNetworkOf(member, ["put", "greeting", "hello"]), "OK\n");
  });

  test("the image saves and restores a backup, hashes passwords, and serves the web UI", async () => {
    await using member = await serve();
    const mounts = [{ source: image.newVolume(), target: DATA }];
    await runOnNetworkOf(member, ["put", "greeting", "hello"]);
    await runOnNetworkOf(member, ["user", "add", "alice:wonderland"]);
    await runOnNetworkOf(member, ["snapshot", "save", "backup.db"], { mounts });
    await runOnNetworkOf(member, ["snapshot", "restore", "backup.db"], { mounts });
    await using restored = await serve({ mounts });
    assert.equal(await runOnNetworkOf(restored, ["get", "greeting"]), "greeting\nhello\n");

    const fetchPage = `
      const page = await fetch("http://127.0.0.1:2379/ui/");
      for (const [, file] of (await page.text()).matchAll(/(?:src|href)="([\\w.]+)"/g)) {
        const response = await fetch(new URL(file, page.url));
        await response.bytes();
        console.log(file, response.status);
      }`;
    const files = await runOnNetworkOf(member, ["--input-type=module", "--eval", fetchPage], { entrypoint: ["node"] });
    assert.deepEqual(files.trim().split("\n").sort(), ["cluster.css 200", "cluster.js 200", "style.css 200"]);
  });

  test("the image runs `simulate` with several workers", async () => {
    const { status, stdout, stderr } = await image.run({
      args: ["simulate", "--seeds", "1..2", "--jobs", "2", "--json"],
    });
    assert.equal(status, 0, stderr);
    assert.partialDeepStrictEqual(JSON.parse(stdout), { passed: true, totals: { runs: 2 } });
  });

  test("`watch` and `simulate` stop on SIGTERM", async () => {
    await using member = await serve();
    await runOnNetworkOf(member, ["put", "greeting", "hello"]);
    await using watch = image.start({ args: ["watch", "greeting", "--rev", "1"], network: networkOf(member) });
    await watch.prints("hello");
    assert.equal(await watch.stop("SIGTERM"), 0);

    await using simulate = image.start({ args: ["simulate", "--minutes", "10", "--jobs", "1"] });
    await simulate.prints("starting at seed", { on: "stderr" });
    assert.equal(await simulate.stop("SIGTERM"), 143);
  });

  test("a command without a signal handler exits on SIGINT and SIGTERM", async () => {
    await using member = await serve();
    for (const [signal, status] of [
      ["SIGINT", 130],
      ["SIGTERM", 143],
    ] as const) {
      await using waiting = image.start({ args: ["txn", "--interactive"], network: networkOf(member) });
      await waiting.prints("compares:", { on: "output" });
      assert.equal(await waiting.stop(signal), status);
    }
  });

  describe("in a memory cgroup", { skip: skipWithoutCgroups() }, () => {
    test("the V8 heap limit is half of the cgroup's memory limit", async () => {
      for (const limitMib of [192, 12_288]) {
        await using cgroup = new MemoryCgroup(limitMib * MIB);
        const entrypoint = ["node", "--print", `v8.getHeapStatistics().heap_size_limit / ${MIB}`];
        const { stdout } = await image.run({ entrypoint, cgroup: cgroup.directory });
        const youngMib = 48;
        assert.equal(Number(stdout), Math.floor(Math.min(limitMib, totalmem() / MIB) / 2) + youngMib);
      }
    });

    test("a member refuses to start below 192 MiB", async () => {
      await using cgroup = new MemoryCgroup(160 * MIB);
      const { status, stderr } = await image.run({ mounts: [{ target: DATA }], cgroup: cgroup.directory });
      assert.equal(status, 2);
      assert.match(stderr, /raise the memory of the container or machine from 160 to at least 192 MiB\n$/);
    });

    test("a member at its 192 MiB memory limit rejects writes, is not OOM-killed, and can restart", async () => {
      await using cgroup = new MemoryCgroup(192 * MIB);
      const options = { mounts: [{ source: image.newVolume(), target: DATA }], cgroup: cgroup.directory };
      const fill = `
        for (let index = 0; ; index++) {
          const body = JSON.stringify({ key: btoa(String(index).padEnd(200_000)), value: "" });
          const response = await fetch("http://127.0.0.1:2379/v3/kv/put", { method: "POST", body });
          const text = await response.text();
          if (!response.ok) { console.log(text); break; }
        }`;
      await using member = await serve(options);
      const refusal = await runOnNetworkOf(member, ["--input-type=module", "--eval", fill], { entrypoint: ["node"] });
      assert.match(refusal, /database space exceeded/);
      assert.equal(await member.stop("SIGTERM"), 0);
      await using restarted = await serve(options);
      const count = await runOnNetworkOf(restarted, ["get", "", "--prefix", "--count-only", "-w", "json"]);
      // 30 % of (192 - 128) MiB are 100 of these keys.
      assert.match(count, /"count":(9\d|10\d)\b/);
    });
  });
});

/** Starts the image's default command, and waits until it is ready. */
async function serve(options: ContainerOptions = { mounts: [{ target: DATA }] }): Promise<Container> {
  const member = image.start(options);
  await member.prints("ready to serve client requests", { on: "stderr" });
  return member;
}

/** Runs a command in another container on the member's network. Returns its output, and throws if it fails. */
async function runOnNetworkOf(
  member: Container,
  args: readonly string[],
  options: ContainerOptions = {},
): Promise<string> {
  const env = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };
  const { status, stdout, stderr } = await image.run({ args, env, network: networkOf(member), ...options });
  assert.equal(status, 0, `${args.join(" ")}\n${stderr}`);
  return stdout;
}

function networkOf({ pid }: Container): string {
  return `/proc/${pid}/ns/net`;
}
