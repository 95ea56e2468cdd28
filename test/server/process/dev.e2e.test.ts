// `keelson dev`: three members that come back when they are killed, and do not outlive the command.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { DevProcess, processesExit } from "../../support/cluster/dev-process.ts";
import { freeBasePort } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";
import { KEELSON } from "../../support/repository.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

/** Returns the PIDs of the `keelson serve` processes whose command line contains the directory. */
function membersIn(directory: string): readonly number[] {
  const { stdout } = spawnSync("ps", ["-ewwo", "pid=,args="], { encoding: "utf8" });
  return stdout
    .split("\n")
    .filter((line) => line.includes(` serve `) && line.includes(directory))
    .map(Number.parseFloat);
}

test("keelson dev restarts a killed member with its data, and stops cleanly on SIGINT", async () => {
  await using dev = await DevProcess.start();
  const endpoints = dev.clientUrls;
  await dev.prints(/ready, m[123] is the leader/, { on: "output" });
  await using client = new Client({ endpoints });
  await client.put("a", "1");
  const [first = 0, , third] = dev.memberPids;
  assert.match(dev.output, new RegExp(`kill -9 ${third} +# m3`), "the suggested victim is not the default endpoint");
  process.kill(first, "SIGKILL");
  await dev.prints(/m1 was killed by SIGKILL; restarting it/, { on: "output" });
  await dev.prints(/m1 is ready again/, { on: "output" });
  await using again = new Client({ endpoints: endpoints.slice(0, 1) });
  assert.equal(Buffer.from((await again.getKey("a"))?.value ?? []).toString(), "1");
  dev.kill("SIGINT");
  assert.equal(await dev.ended(), 0);
  assert.match(dev.output, /stopped\n$/);
  const once = new DevProcess(dev.directory, { flags: ["--once"] });
  assert.equal(await once.ended(), 0, once.output);
  const elsewhere = new DevProcess(dev.directory, { flags: ["--base-port=1000"] });
  assert.equal(await elsewhere.ended(), 2);
  assert.match(elsewhere.output, /uses the ports \d+, \d+, \d+; start it without --base-port and --ports/);
});

test("keelson dev keeps running the other members after one is removed, also after a restart", async () => {
  await using dev = await DevProcess.start();
  await dev.prints(/Ctrl-C stops/, { on: "output" });
  const [, ...endpoints] = dev.clientUrls;
  await using client = new Client({ endpoints });
  const m1 = (await client.cluster.members()).find(({ name }) => name === "m1") ?? assert.fail();
  await eventually("m1 is removed", () => client.cluster.remove(m1.id));
  await dev.prints(/m1 was removed from the cluster/, { on: "output" });
  await processesExit(dev.memberPids.slice(0, 1));
  await client.put("a", "1");
  assert.equal(await dev.stop("SIGINT"), 0);
  assert.doesNotMatch(dev.output, /restarting|cannot start/);

  for (const isEmptied of [false, true]) {
    if (isEmptied) rmSync(path.join(dev.directory, "m1", "member"), { recursive: true });
    await using again = new DevProcess(dev.directory);
    await again.prints(/Ctrl-C stops/, { on: "output" });
    assert.match(again.output, /m1 was removed from the cluster/);
    assert.ok(again.output.includes(`See the cluster:  ${endpoints[0]}/ui/`), again.output);
    assert.doesNotMatch(again.output, /kill -9|all three/);
    assert.equal(Buffer.from((await client.getKey("a"))?.value ?? []).toString(), "1");
    assert.equal(await again.stop("SIGINT"), 0);
  }
});

test("keelson dev and its members ignore SIGUSR1 and SIGUSR2", async () => {
  await using dev = await DevProcess.start();
  await dev.prints(/ready, m[123] is the leader/, { on: "output" });
  const pids = [dev.pid ?? assert.fail(), ...dev.memberPids];
  for (const pid of pids) for (const signal of ["SIGUSR1", "SIGUSR2"]) process.kill(pid, signal);
  for (const url of dev.clientUrls) {
    await using client = new Client({ endpoints: url });
    await client.put("k", "v");
  }
  assert.equal(await dev.stop("SIGINT"), 0);
  assert.doesNotMatch(dev.output, /Debugger|inspector|restarting it/);
});

test("keelson dev exits on a signal before --for has elapsed", async () => {
  await using dev = await DevProcess.start({ flags: ["--for=1000000"] });
  await dev.prints(/Ctrl-C stops/, { on: "output" });
  dev.kill("SIGTERM");
  assert.equal(await dev.ended(), 0);
});

test("a second keelson dev reports the running cluster, and members exit when keelson dev is killed", async () => {
  await using dev = await DevProcess.start();
  await dev.prints(/ready, m[123] is the leader/, { on: "output" });
  const pids = dev.memberPids;
  assert.equal(pids.length, 3);
  const same = new DevProcess(dev.directory);
  assert.equal(await same.ended(), 2);
  const running = `the cluster in ${dev.directory} is already running: process ${dev.pid}, clients connect to 127.0.0.1:\\d+`;
  assert.match(same.output, new RegExp(`^keelson: ${running}\n$`));
  await using other = new DevProcess(temporaryDirectory(), { flags: [`--ports=${dev.ports.join(",")}`] });
  assert.equal(await other.ended(), 2);
  assert.match(other.output, /port \d+ on 127\.0\.0\.1 is in use; choose others, for example with --base-port \d+\n$/);
  dev.kill("SIGKILL");
  await processesExit(pids);
});

test("members exit if keelson dev is killed during their startup", async () => {
  await using dev = await DevProcess.start();
  await eventually("a member is spawned", () => membersIn(dev.directory).length > 0);
  dev.kill("SIGKILL");
  await processesExit(membersIn(dev.directory));
});

test("keelson dev reports invalid flags in one line", async () => {
  const directory = temporaryDirectory();
  const port = await freeBasePort();
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [[`--ports=${port},${port + 1},${port + 5}`], /^keelson: two members would use port \d+: .*\n$/],
    [[`--base-port=${port}`, `--data-dir=${directory}/file/x`], /^keelson: cannot write to --data-dir \S+: .*\n$/],
  ];
  writeFileSync(path.join(directory, "file"), "");
  for (const [flags, words] of cases) {
    const dev = new DevProcess(directory, { flags });
    assert.equal(await dev.ended(), 2);
    assert.match(dev.output, words);
  }
});

test("keelson dev does not restart members that reject their flags", async () => {
  await using dev = await DevProcess.start({ flags: ["--once", "--"] }); // "--" is not a valid member flag
  assert.equal(await dev.ended(), 1);
  assert.match(dev.output, /m\d cannot start: keelson: "--" is not a flag/);
  assert.doesNotMatch(dev.output, /restarting/);
});

test("keelson dev --tls creates certificates, prints commands that use them, and keeps TLS on restart", async () => {
  await using dev = await DevProcess.start({ flags: ["--tls"] });
  await dev.prints(/Ctrl-C stops/, { on: "output" });
  const [, forBrowser = "false"] = /\/ui\/\n.*must first trust \S+ca\.crt.*\n +(openssl .*)/.exec(dev.output) ?? [];
  assert.equal(spawnSync("sh", ["-c", `${forBrowser} && test -s root.p12`], { cwd: dev.directory }).status, 0);
  const printed = dev.output.matchAll(/(ETCDCTL_\w+)=(\S+)/g);
  const env = { ...process.env, ...Object.fromEntries(Array.from(printed, ([, name, value]) => [name, value])) };
  const run = (...words: readonly string[]) => spawnSync(KEELSON, words, { env, encoding: "utf8" });
  assert.deepEqual([run("put", "a", "1").stdout, run("get", "a").stdout], ["OK\n", "a\n1\n"]);
  assert.match(run("get", "a", "--cert=", "--key=").stderr, /requires a client certificate/);
  dev.kill("SIGINT");
  assert.equal(await dev.ended(), 0);
  const again = new DevProcess(dev.directory, { flags: ["--once"] });
  assert.equal(await again.ended(), 0, again.output);
  assert.match(again.output, /https:/);
});

test("keelson dev rejects --tls for a cluster that was created without it", async () => {
  await using dev = await DevProcess.start({ flags: ["--once"] });
  assert.equal(await dev.ended(), 0);
  const secure = new DevProcess(dev.directory, { flags: ["--tls"] });
  assert.equal(await secure.ended(), 2);
  assert.match(secure.output, /^keelson: the cluster in .* was created without --tls; choose another --data-dir\n$/);
});

test("a start that creates no member does not fix the ports or the TLS setting", async () => {
  const directory = temporaryDirectory();
  const failed = new DevProcess(directory, { flags: [`--base-port=${await freeBasePort()}`, "--tls", "4000"] });
  assert.equal(await failed.ended(), 1, failed.output);
  assert.match(failed.output, /"4000" is not a flag; with npm, put -- before the flags/);
  const corrected = new DevProcess(directory, { flags: [`--base-port=${await freeBasePort()}`, "--once"] });
  assert.equal(await corrected.ended(), 0, corrected.output);
  assert.doesNotMatch(corrected.output, /https:/);
});
