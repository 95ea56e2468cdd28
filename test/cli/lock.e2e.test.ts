// `keelson lock` with a job: the lock outlasts all processes of the job, and the exit status says whether it ran.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { listProcesses } from "../../src/cli/db/process-table.ts";
import { Cable } from "../support/cable.ts";
import { eventually } from "../support/eventually.ts";
import { KEELSON, ROOT } from "../support/repository.ts";
import type { RunningProgram } from "../support/run-program.ts";
import { startShell } from "./shell.ts";

const { client, directory, endpoint, queued, queueLength, run, start } = await startShell();

// After a signal, this step keeps running until the file $1 exists. Its name is hard to parse in /proc/PID/stat.
const STEP = "./a) Z 1 (b";
const STEP_SCRIPT = `#!/bin/sh
trap 'echo stopping' INT TERM
echo started
while [ -e "$0" ] && [ ! -e "$1" ]; do sleep 0.1; done`;
writeFileSync(path.join(directory, STEP), STEP_SCRIPT, { mode: 0o755 });

const job = (name: string, script: string, ...flags: string[]) => ["lock", name, ...flags, "--", "sh", "-c", script];
const stepJob = (name: string, ...flags: string[]) => job(name, `'${STEP}' ${name}; echo next step`, ...flags);
const finish = (name: string) => writeFileSync(path.join(directory, name), "");
const LINUX_ONLY = { skip: process.platform !== "linux" };

async function awaitRenewal(name: string): Promise<void> {
  let previous = Number.POSITIVE_INFINITY;
  const [key] = (await client.get(`${name}/`, { prefix: true })).kvs;
  assert.ok(key !== undefined, "the lock is still held");
  await eventually("the lease is renewed", async () => {
    const before = previous;
    previous = (await client.leaseTime(key.lease)).ttlSeconds;
    return previous > before;
  });
}

describe("a job under a lock", { concurrency: 3 }, () => {
  const withPs = { NODE_OPTIONS: `--import=${path.join(ROOT, "test/support/imitate-macos.ts")}` };
  for (const [name, signal, env] of [
    ["term", "SIGTERM", {}],
    ["hup", "SIGHUP", {}],
    ["ps", "SIGINT", withPs],
  ] as const) {
    test(`after repeated ${signal}, the lock is renewed until a descendant exits (${name})`, async () => {
      const lock = start(stepJob(name, "--ttl=6"), { env });
      await lock.prints("started");
      lock.kill(signal);
      await lock.prints("stopping");
      lock.kill(signal);
      await lock.prints("waiting for these processes", { on: "stderr" });
      await awaitRenewal(name);
      finish(name);
      assert.deepEqual([await lock.ended(), lock.stdout, await queueLength(name)], [143, "started\nstopping\n", 0]);
    });
  }

  test("a signal to the process group doesn't hide the children of the shell that it kills", LINUX_ONLY, async () => {
    const lock = start([KEELSON, ...stepJob("group", "--ttl=6")], { program: "setsid" });
    await lock.prints("started");
    process.kill(-(lock.pid ?? assert.fail()), "SIGTERM");
    await lock.prints("stopping");
    await awaitRenewal("group");
    finish("group");
    assert.equal(await lock.ended(), 143);
  });

  test("a signal that arrives just after the shell's exit still stops the shell's children", LINUX_ONLY, async () => {
    // The child waits until keelson has reaped the shell, and only then sends the signal.
    const child = "while [ -e /proc/$$ ]; do :; done; kill $PPID; exec sleep 600";
    const lock = start(job("late", `(${child}) >/dev/null 2>&1 & echo $!`));
    assert.equal(await lock.ended(), 0);
    const survivor = (await listProcesses()).find(({ pid }) => pid === Number(lock.stdout));
    if (survivor !== undefined) process.kill(survivor.pid);
    assert.equal(survivor, undefined);
  });

  test("a trap's cleanup finishes, and a process that the trap leaves behind is stopped", async () => {
    const trap = "trap 'sleep 600 & sleep 1 && echo cleaned; exit 9' TERM";
    const lock = start(job("trap", `${trap}; sleep 600 & echo started; wait`));
    await lock.prints("started");
    assert.deepEqual([await lock.stop("SIGTERM"), lock.stdout], [9, "started\ncleaned\n"]);
  });

  test("a job that handles SIGTERM can let its child finish, even after a second signal", async () => {
    const script = `trap 'echo draining' TERM; '${STEP}' drain & wait; wait`;
    const lock = start(job("drain", script, "--grace-period=1h"));
    await lock.prints("started");
    lock.kill("SIGTERM");
    await lock.prints("draining");
    lock.kill("SIGTERM");
    await lock.prints("waiting for these processes", { on: "stderr" });
    finish("drain");
    assert.deepEqual([await lock.ended(), lock.stdout], [0, "started\ndraining\n"]);
  });

  const server = "sh -c 'echo started; exec sleep 600'";
  for (const period of ["0", "200ms"]) {
    test(`a foreground command that delays a trap is stopped after a grace period of ${period}`, async () => {
      const lock = start(job(`grace${period}`, `trap 'exit 9' TERM; ${server}`, `--grace-period=${period}`));
      await lock.prints("started");
      assert.equal(await lock.stop("SIGTERM"), 9);
      assert.equal(lock.stderr.includes("after the grace period"), period !== "0");
    });
  }

  test("the end of the grace period spares cleanup commands", async () => {
    const script = `trap "'${STEP}' spare" TERM; sleep 600 & echo ready; wait`;
    const lock = start(job("spare", script, "--grace-period=500ms"));
    await lock.prints("ready");
    lock.kill("SIGTERM");
    await lock.prints("after the grace period", { on: "stderr" });
    finish("spare");
    await lock.ended();
    assert.equal(lock.stdout, "ready\nstarted\n");
  });

  test("the end of the grace period is reported once if only newer processes remain", async () => {
    const script = `trap 'stopped=1' TERM; echo ready; until [ "$stopped" ]; do :; done; '${STEP}' newer; exit 9`;
    const lock = start(job("newer", script, "--grace-period=200ms"));
    await lock.prints("ready");
    lock.kill("SIGTERM");
    await lock.prints("; waiting for these processes to exit", { on: "stderr" });
    finish("newer");
    assert.deepEqual([await lock.ended(), lock.stderr.match(/after the grace period/g)?.length], [9, 1]);
  });

  for (const when of ["before", "during"]) {
    test(`a lock that is lost ${when} the grace period stops all descendants immediately`, async () => {
      const script = `trap 'echo draining' TERM; ${server} & wait; wait`;
      const lock = start(job(when, script, "--grace-period=1h", "--ttl=600"));
      await lock.prints("started");
      if (when === "during") {
        lock.kill("SIGTERM");
        await lock.prints("draining");
      }
      await client.delete(`${when}/`, { prefix: true });
      assert.equal(await lock.ended(), 1);
    });
  }

  test("a lock that is lost after the grace period stops the processes that were spared", async () => {
    const script = `trap "${server}" TERM; sleep 600 & echo ready; wait`;
    const lock = start(job("after", script, "--grace-period=200ms", "--ttl=600"));
    await lock.prints("ready");
    lock.kill("SIGTERM");
    await lock.prints("started");
    await lock.prints("after the grace period", { on: "stderr" });
    await client.delete("after/", { prefix: true });
    assert.equal(await lock.ended(), 1);
  });

  // The server prints its process ID, and has no environment that would identify it.
  const bareServer = "env -i sh -c 'echo $$ started; exec sleep 600'";
  async function assertStopsAfterKill(lock: RunningProgram, kill = () => lock.kill("SIGKILL")): Promise<void> {
    const serverPid = Number.parseInt(lock.stdout, 10);
    const isRunning = async () => (await listProcesses()).some(({ pid }) => pid === serverPid);
    assert.ok(await isRunning());
    kill();
    try {
      await eventually("the job's child has exited", async () => !(await isRunning()));
    } finally {
      if (await isRunning()) process.kill(serverPid, "SIGKILL");
    }
    await lock.ended();
  }

  for (const [name, env] of Object.entries({ proc: {}, ps: withPs })) {
    test(`SIGKILL to keelson stops the job and its children (${name})`, async () => {
      const lock = start(job(`kill-${name}`, `trap 'echo trapped; exit' TERM; ${bareServer}; echo next`), { env });
      await lock.prints("started");
      await assertStopsAfterKill(lock);
      assert.match(lock.stdout, /started\ntrapped\n$/);
    });
  }

  test("SIGKILL during the grace period stops the children that the job has not stopped", async () => {
    const lock = start(job("kill-late", `trap 'echo draining' TERM; ${bareServer} & wait; wait`, "--grace-period=1h"));
    await lock.prints("started");
    lock.kill("SIGTERM");
    await lock.prints("draining");
    await assertStopsAfterKill(lock);
  });

  test("SIGKILL to keelson stops a child whose parent has exited", LINUX_ONLY, async () => {
    const lock = start(job("kill-orphan", "(sleep 600 & echo $!); echo started; exec sleep 600"));
    await lock.prints("started");
    await assertStopsAfterKill(lock);
  });

  test("SIGKILL to keelson's process group stops a job that has left the group", LINUX_ONLY, async () => {
    const lock = start([KEELSON, ...job("kill-group", `exec setsid ${bareServer}`)], { program: "setsid" });
    await lock.prints("started");
    await assertStopsAfterKill(lock, () => void process.kill(-(lock.pid ?? assert.fail()), "SIGKILL"));
  });

  test("a flag that may be meant for the program is rejected", async () => {
    const taken = await run(["lock", "flags", "echo", "ran", "--timeout", "5m"]);
    assert.match(taken.stderr, /^keelson: --timeout follows the program/);
    assert.deepEqual([taken.status, taken.stdout], [2, ""]);
    const passed = await run(["lock", "--ttl", "60", "flags", "--timeout=5m", "--", "echo", "--timeout"]);
    assert.deepEqual([passed.stdout, passed.stderr], ["--timeout\n", ""]);
  });

  test("zombies and suspended processes don't block the release", async () => {
    const lock = start(job("zombie", "true & sleep 600 & kill -STOP $!; echo started; exec sleep 600"));
    await lock.prints("started");
    assert.equal(await lock.stop("SIGTERM"), 143);
  });

  const trapsTerm = "trap 'exit 0' TERM; sleep 600 & echo started; wait";
  for (const cause of ["deleted key", "revoked lease"]) {
    test(`a ${cause} stops the descendants, and fails even if the job exits with 0`, async () => {
      const lock = start(job(cause, trapsTerm, "--ttl=600"));
      await lock.prints("started");
      const { key, lease } = (await client.get(`${cause}/`, { prefix: true })).kvs[0] ?? assert.fail();
      if (cause === "deleted key") await client.delete(key);
      else await run(["lease", "revoke", lease.toString(16)]);
      assert.equal(await lock.ended(), 1);
    });
  }

  test("status 0 of a job that traps SIGTERM is passed through", async () => {
    const lock = start(job("graceful", trapsTerm));
    await lock.prints("started");
    assert.deepEqual([await lock.stop("SIGTERM"), await queueLength("graceful")], [0, 0]);
  });

  test("the daemon of a successful job stays alive, in the caller's process group", async () => {
    const { status, stdout } = await run(job("daemon", "sleep 600 >/dev/null 2>&1 & echo $!"));
    assert.equal(status, 0);
    const table = await listProcesses();
    const [daemon, own] = [Number(stdout), process.pid].map((id) => table.find(({ pid }) => pid === id));
    assert.ok(daemon !== undefined);
    process.kill(daemon.pid);
    assert.equal(daemon.groupId, own?.groupId);
  });

  test("a failed release keeps the job's status", async () => {
    const cable = await Cable.to(endpoint);
    const lock = start(job("release", "echo started; read line; exit 7", "--ttl=60", `--endpoints=${cable.endpoint}`));
    await lock.prints("started");
    await cable[Symbol.asyncDispose]();
    lock.write("\n");
    assert.equal(await lock.ended(), 7);
    assert.match(lock.stderr, /^keelson: warning: the key for the lock may remain/);
  });

  for (const flag of ["--no-wait", "--timeout=0", "--timeout=1ns", "--timeout=100ms"]) {
    test(`${flag} takes a free lock, doesn't limit the job, and skips a busy lock`, async () => {
      const name = `skip${flag}`;
      assert.equal((await run(job(name, "sleep 0.2; exit 7", flag))).status, 7);
      await using _held = await client.lock(name);
      const { status, stdout } = await run(job(name, "echo ran", flag));
      assert.deepEqual([status, stdout, await queueLength(name)], [75, "", 1]);
    });
  }

  test("a timeout beyond the range of a timer waits for the release", async () => {
    const held = await client.lock("long");
    const lock = start(job("long", "echo ran", "--timeout=9999h"));
    await queued("long", 2);
    await held.release();
    assert.deepEqual([await lock.ended(), lock.output], [0, "ran\n"]);
  });

  test("a cluster that is lost during or before the wait is not reported as a busy lock", async () => {
    await using _held = await client.lock("down");
    const cable = await Cable.to(endpoint);
    const words = job("down", "echo ran", `--endpoints=${cable.endpoint}`, "--dial-timeout=1s", "--timeout=3s");
    const lock = start(words);
    await queued("down", 2);
    await cable[Symbol.asyncDispose]();
    const late = await run(words.map((word) => word.replace("=3s", "=1ms")));
    assert.deepEqual([await lock.ended(), late.status], [1, 1]);
  });
});
