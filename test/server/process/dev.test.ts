// `keelson dev`: three members that come back when they are killed, and do not outlive the command.
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "../../../src/client/index.ts";
import { freePortPairs, freePorts } from "../../support/cluster/ports.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const PROGRAM = path.resolve(import.meta.dirname, "../../../bin/keelson");
const MS_MAX = 120_000;

/** `keelson dev` with its output. */
class Dev implements AsyncDisposable {
  readonly directory: string;
  readonly child: ChildProcess;
  output = "";

  constructor(directory: string, flags: readonly string[]) {
    this.directory = directory;
    const words = ["dev", `--data-dir=${directory}`, ...flags, "--", "--election-timeout=500"];
    this.child = spawn(PROGRAM, words, { stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.setEncoding("utf8").on("data", (text: string) => {
        this.output += text;
      });
  }

  get hasEnded(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  get pids(): readonly number[] {
    return [...this.output.matchAll(/process (\d+)$/gm)].map(([, pid]) => Number(pid));
  }

  async says(words: RegExp): Promise<void> {
    await until(
      () => words.test(this.output) || this.hasEnded,
      () => this.output,
    );
    assert.match(this.output, words);
  }

  async ended(): Promise<number | null> {
    await until(
      () => this.hasEnded,
      () => this.output,
    );
    return this.child.exitCode;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.child.kill("SIGKILL");
    const { pids } = this;
    await until(
      () => pids.every((pid) => !isAlive(pid)),
      () => `members live on: ${pids.join(", ")}`,
    );
  }
}

async function until(condition: () => boolean, complaint: () => string): Promise<void> {
  const deadline = performance.now() + MS_MAX;
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(complaint());
    await delay(50);
  }
}

/** The processes whose command line names the directory, but for that of `keelson dev` itself: it is gone. */
function membersIn(directory: string): readonly number[] {
  const { stdout } = spawnSync("ps", ["-ewwo", "pid=,args="], { encoding: "utf8" });
  return stdout
    .split("\n")
    .filter((line) => line.includes(` serve `) && line.includes(directory))
    .map(Number.parseFloat);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

interface StartedDev {
  readonly dev: Dev;
  /** For --ports. */
  readonly ports: string;
  readonly endpoints: readonly string[];
}

async function startDev(...flags: string[]): Promise<StartedDev> {
  const ports = await freePortPairs(3);
  const dev = new Dev(temporaryDirectory(), [`--ports=${ports.join(",")}`, ...flags]);
  return { dev, ports: ports.join(","), endpoints: ports.map((port) => `127.0.0.1:${port}`) };
}

test("a killed member comes back with its data; SIGINT stops all in order", async () => {
  const { dev, endpoints } = await startDev();
  await using _ = dev;
  await dev.says(/ready, m[123] is the leader/);
  await using client = new Client({ endpoints });
  await client.put("a", "1");
  const [first = 0, , third] = dev.pids;
  assert.match(dev.output, new RegExp(`kill -9 ${third} +# m3`), "the suggested victim is not the default endpoint");
  process.kill(first, "SIGKILL");
  await dev.says(/m1 was killed by SIGKILL; restarting it/);
  await dev.says(/m1 is ready again/);
  await using again = new Client({ endpoints: endpoints.slice(0, 1) });
  assert.equal(Buffer.from((await again.getKey("a"))?.value ?? []).toString(), "1");
  dev.child.kill("SIGINT");
  assert.equal(await dev.ended(), 0);
  assert.match(dev.output, /stopped\n$/);
  const again2 = new Dev(dev.directory, ["--once"]);
  assert.equal(await again2.ended(), 0, again2.output);
  const elsewhere = new Dev(dev.directory, ["--base-port=1000"]);
  assert.equal(await elsewhere.ended(), 2);
  assert.match(elsewhere.output, /uses the ports \d+, \d+, \d+; start it without --base-port and --ports/);
});

test("a second start says what runs already; members do not outlive a command that is killed", async () => {
  const { dev, ports } = await startDev();
  await using _ = dev;
  await dev.says(/ready, m[123] is the leader/);
  const { pids } = dev;
  assert.equal(pids.length, 3);
  const same = new Dev(dev.directory, []);
  assert.equal(await same.ended(), 2);
  const running = `the cluster in ${dev.directory} is already running: process ${dev.child.pid}, clients connect to 127.0.0.1:\\d+`;
  assert.match(same.output, new RegExp(`^keelson: ${running}\n$`));
  await using other = new Dev(temporaryDirectory(), [`--ports=${ports}`]);
  assert.equal(await other.ended(), 2);
  assert.match(other.output, /port \d+ on 127\.0\.0\.1 is in use; choose others, for example with --base-port \d+\n$/);
  dev.child.kill("SIGKILL");
  await until(
    () => pids.every((pid) => !isAlive(pid)),
    () => `members live on: ${pids.join(", ")}`,
  );
});

test("members do not outlive a command that is killed before they have begun", async () => {
  const { dev } = await startDev();
  await using _ = dev;
  let members: readonly number[] = [];
  await until(
    () => {
      members = membersIn(dev.directory);
      return members.length > 0;
    },
    () => dev.output,
  );
  dev.child.kill("SIGKILL");
  members = membersIn(dev.directory);
  await until(
    () => members.every((pid) => !isAlive(pid)),
    () => `members live on: ${members.join(", ")}`,
  );
});

test("a mistake ends it with one line", async () => {
  const directory = temporaryDirectory();
  const [port = 0] = await freePorts(1);
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [[`--ports=${port},${port + 1},${port + 5}`], /^keelson: two members would use port \d+: .*\n$/],
    [[`--base-port=${port}`, `--data-dir=${directory}/file/x`], /^keelson: cannot write to --data-dir \S+: .*\n$/],
  ];
  writeFileSync(path.join(directory, "file"), "");
  for (const [flags, words] of cases) {
    const dev = new Dev(directory, flags);
    assert.equal(await dev.ended(), 2);
    assert.match(dev.output, words);
  }
});

test("members that refuse their flags are not started again", async () => {
  const { dev } = await startDev("--once", "--"); // the second one is no flag of a member
  await using _ = dev;
  assert.equal(await dev.ended(), 1);
  assert.match(dev.output, /m\d cannot start: keelson: "--" is not a flag/);
  assert.doesNotMatch(dev.output, /restarting/);
});

test("--tls creates certificates, and the commands that it prints use them; the next start needs no flag", async () => {
  const { dev } = await startDev("--tls");
  await using _ = dev;
  await dev.says(/Ctrl-C stops/);
  const [, forBrowser = "false"] = /\/ui\/\n.*must first trust \S+ca\.crt.*\n +(openssl .*)/.exec(dev.output) ?? [];
  assert.equal(spawnSync("sh", ["-c", `${forBrowser} && test -s root.p12`], { cwd: dev.directory }).status, 0);
  const printed = dev.output.matchAll(/(ETCDCTL_\w+)=(\S+)/g);
  const env = { ...process.env, ...Object.fromEntries(Array.from(printed, ([, name, value]) => [name, value])) };
  const run = (...words: readonly string[]) => spawnSync(PROGRAM, words, { env, encoding: "utf8" });
  assert.deepEqual([run("put", "a", "1").stdout, run("get", "a").stdout], ["OK\n", "a\n1\n"]);
  assert.match(run("get", "a", "--cert=", "--key=").stderr, /requires a client certificate/);
  dev.child.kill("SIGINT");
  assert.equal(await dev.ended(), 0);
  const again = new Dev(dev.directory, ["--once"]);
  assert.equal(await again.ended(), 0, again.output);
  assert.match(again.output, /https:/);
});

test("a cluster without TLS does not get it later", async () => {
  const { dev } = await startDev("--once");
  await using _ = dev;
  assert.equal(await dev.ended(), 0);
  const secure = new Dev(dev.directory, ["--tls"]);
  assert.equal(await secure.ended(), 2);
  assert.match(secure.output, /^keelson: the cluster in .* was created without --tls; choose another --data-dir\n$/);
});
