// A member under a service manager: the readiness notification, and the exit status.
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../support/cluster/ports.ts";
import { KEELSON } from "../../support/repository.ts";
import { PYTHON, skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const RECEIVER = path.join(import.meta.dirname, "notify-socket.py");
const NEEDS_SOCKET = { skip: process.platform === "linux" ? skipWithout("python3") : "needs Linux" };

/** Reads on until a line matches, and returns it. */
type NextLine = (pattern: RegExp) => Promise<string>;

function linesOf(input: Readable): NextLine {
  const lines = createInterface({ input })[Symbol.asyncIterator]();
  return async (pattern) => {
    for (let line = await lines.next(); !line.done; line = await lines.next())
      if (pattern.test(line.value)) return line.value;
    return assert.fail(`no line matched ${pattern}`);
  };
}

async function listen(t: TestContext, address: string): Promise<NextLine> {
  const receiver = spawn(PYTHON, [RECEIVER, address], { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => receiver.kill("SIGKILL"));
  const received = linesOf(receiver.stdout);
  await received(/listening/);
  return received;
}

async function serve(t: TestContext, env: NodeJS.ProcessEnv): Promise<{ member: ChildProcess; logged: NextLine }> {
  const [client, peer] = await freePorts(2);
  const flags = [`--listen-client-urls=http://127.0.0.1:${client}`, `--listen-peer-urls=http://127.0.0.1:${peer}`];
  t.after(() => member.kill("SIGKILL"));
  const member = spawn(KEELSON, ["serve", ...flags], {
    cwd: temporaryDirectory(),
    env: { PATH: process.env["PATH"], ...env },
  });
  return { member, logged: linesOf(member.stderr) };
}

test("READY=1 comes from the main process", NEEDS_SOCKET, async (t) => {
  const directory = temporaryDirectory();
  const socket = path.join(directory, "notify");
  const received = await listen(t, socket);
  // As root, systemd-notify would send the message in the name of its parent.
  writeFileSync(path.join(directory, "systemd-notify"), `#!/bin/sh\nkill $PPID\n`, { mode: 0o755 });
  const { member } = await serve(t, { NOTIFY_SOCKET: socket, PATH: `${directory}:${process.env["PATH"]}` });
  const exited = once(member, "exit").then(() => "the member ran systemd-notify, or failed");
  assert.equal(await Promise.race([received(/READY/), exited]), `READY=1 from ${member.pid}`);
});

test("an abstract socket is notified by systemd-notify, with a warning that names the unit's setting", {
  skip: NEEDS_SOCKET.skip || skipWithout("systemd-notify"),
}, async (t) => {
  const socket = `@${temporaryDirectory()}`;
  const received = await listen(t, socket);
  const { logged } = await serve(t, { NOTIFY_SOCKET: socket });
  await logged(/"warn".*needs NotifyAccess=all/);
  await received(/^READY=1 from/);
});

test("a member that can't notify systemd logs a warning and keeps running", async (t) => {
  const { member, logged } = await serve(t, { NOTIFY_SOCKET: path.join(temporaryDirectory(), "missing") });
  await logged(/"warn".*use Type=exec/);
  member.kill("SIGTERM");
  assert.deepEqual(await once(member, "exit"), [0, null]);
});

test("a second signal stops a member with the status that a shell gives that signal", async (t) => {
  const { member, logged } = await serve(t, {});
  await logged(/ready to serve client requests/);
  // The suspended process receives both signals before it can finish a clean shutdown. The kernel chooses their order.
  for (const signal of ["SIGSTOP", "SIGINT", "SIGTERM", "SIGCONT"] as const) member.kill(signal);
  const [first, [status]] = await Promise.all([logged(/a second signal/), once(member, "exit")]);
  assert.equal(status, first.includes("SIGINT") ? 143 : 130);
});
