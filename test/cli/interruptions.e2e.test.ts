// The exit status and cleanup of commands that wait or stream, after a signal, a closed pipe or a lost cluster.
// docs/use/shell-scripts.md and the help texts describe these results.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { Cable } from "../support/cable.ts";
import { eventually } from "../support/eventually.ts";
import { KEELSON } from "../support/repository.ts";
import type { RunningProgram } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";
import { startShell } from "./shell.ts";

type Event = "SIGINT" | "SIGTERM" | "closed pipe" | "lost cluster";
/** The exit status, null if the command is killed by a signal, or "retries" if it keeps reconnecting. */
type Result = number | null | "retries";
type Results = Partial<Record<Event, Result>>;

interface Case {
  /** NAME is a fresh key or lock, and LEASE a fresh lease. */
  readonly line: string;
  /** What the command is doing when the event occurs. */
  readonly state: "holding" | "queued" | "following" | "downloading" | "requesting";
  readonly keelson: Results;
  readonly etcdctl?: Results;
}

const signals = (result: Result): Results => ({ SIGINT: result, SIGTERM: result });
const KILLED: Results = { ...signals(null), "closed pipe": null };
const CLEAN: Results = { ...signals(0), "closed pipe": 0 };
const FAILS: Results = { "lost cluster": 1 };
const RETRIES: Results = { "lost cluster": "retries" };
const ETCDCTL_CLEAN: Results = { ...signals(0), "closed pipe": null };

const CASES: readonly Case[] = [
  { line: "lock NAME --ttl=4", state: "holding", keelson: { ...CLEAN, ...FAILS }, etcdctl: ETCDCTL_CLEAN },
  { line: "lock NAME --ttl=4 true", state: "queued", keelson: { ...signals(1), ...FAILS }, etcdctl: signals(1) },
  { line: "lock NAME", state: "queued", keelson: signals(1), etcdctl: signals(1) },
  { line: "elect NAME a", state: "holding", keelson: { ...CLEAN, ...FAILS }, etcdctl: ETCDCTL_CLEAN },
  { line: "elect NAME a", state: "queued", keelson: { ...signals(1), ...FAILS }, etcdctl: signals(1) },
  { line: "elect -l NAME", state: "following", keelson: { ...CLEAN, ...RETRIES }, etcdctl: ETCDCTL_CLEAN },
  { line: "watch NAME/ --prefix --rev=1", state: "following", keelson: { ...CLEAN, ...RETRIES }, etcdctl: KILLED },
  { line: "watch NAME/ --prefix --rev=1 -- sleep 600", state: "following", keelson: signals(0) },
  { line: "lease keep-alive LEASE", state: "following", keelson: { ...CLEAN, ...FAILS }, etcdctl: KILLED },
  { line: "snapshot save NAME", state: "downloading", keelson: { ...signals(1), ...FAILS }, etcdctl: signals(null) },
  { line: "get large --stream", state: "downloading", keelson: { ...signals(null), "closed pipe": 0, ...FAILS } },
  { line: "history large", state: "downloading", keelson: { ...signals(null), "closed pipe": 0, ...RETRIES } },
  { line: "export large", state: "downloading", keelson: { ...signals(null), "closed pipe": 0, ...FAILS } },
  { line: "lock NAME true", state: "requesting", keelson: { ...signals(1), ...FAILS } },
  { line: "defrag", state: "requesting", keelson: { ...signals(null), ...FAILS }, etcdctl: signals(null) },
  {
    line: "member trim 1 --peer-url=http://127.0.0.{n}:1",
    state: "requesting",
    keelson: { ...signals(null), ...FAILS },
  },
];

const STALL_AFTER_BYTES = 10_000;
const { client, directory, endpoint, queued, queueLength, start } = await startShell();
await client.put("large", "x".repeat(1_000_000));
let names = 0;

/** Resolves when the command has reached `state`, where it stays. */
async function reach(state: Case["state"], command: RunningProgram, cable: Cable, name: string): Promise<unknown> {
  if (state === "queued") return queued(name, 2);
  if (state === "holding" || state === "following") return command.prints("\n");
  if (state === "requesting") {
    cable.hold();
    return eventually("the command connects", () => cable.connections > 0);
  }
  return new Promise((resolve) => {
    cable.tap = (_near, far) =>
      far.on("data", () => {
        if (far.bytesRead > STALL_AFTER_BYTES) resolve(cable.hold());
      });
  });
}

/** `elect` has no --ttl, so this changes the TTL in its LeaseGrant request from 60 to 4 seconds. */
function shortenLease(cable: Cable): void {
  const grant = (ttlSeconds: number) => Buffer.of(0, 0, 0, 0, 2, 0x08, ttlSeconds); // gRPC prefix, then field 1
  cable.tap = (near) =>
    near.on("data", (bytes: Buffer) => {
      const offset = bytes.indexOf(grant(60));
      if (offset >= 0) bytes.set(grant(4), offset);
    });
}

async function check(program: string, { line, state }: Case, event: Event, expected: Result): Promise<void> {
  const name = `name${names++}`;
  await using holder = state === "queued" || state === "following" ? await client.lock(name) : undefined;
  await using lease = await client.lease(4);
  await using cable = await Cable.to(endpoint);
  if (line.startsWith("elect") && event === "lost cluster") shortenLease(cable);
  const words = line.replace("NAME", name).replace("LEASE", lease.id.toString(16)).split(" ");
  await using command = start(words, { program, env: { ETCDCTL_ENDPOINTS: cable.endpoint } });
  if (event === "closed pipe") command.closePipe();
  else await reach(state, command, cable, name);
  if (event === "SIGINT" || event === "SIGTERM") command.kill(event);
  if (event === "lost cluster") {
    cable.release();
    cable.tap = (near) => near.destroy();
    cable.cut();
  }
  if (expected === "retries") {
    await eventually("the command reconnects repeatedly", () => cable.connections > 4 || command.hasEnded);
    return assert.equal(command.hasEnded, false, command.output);
  }
  assert.equal(await command.ended(), expected, command.stderr);
  if (program !== KEELSON) return;
  for (const file of [name, `${name}.part`]) assert.ok(!existsSync(path.join(directory, file)), file);
  if (event !== "lost cluster") assert.equal(await queueLength(name), holder === undefined ? 0 : 1);
}

for (const tool of ["keelson", "etcdctl"] as const) {
  describe(tool, { concurrency: 4, skip: tool === "etcdctl" && skipWithout(tool) }, () => {
    for (const one of CASES) {
      for (const [event, expected] of Object.entries(one[tool] ?? {})) {
        test(`${one.line}, ${one.state}: ${event} gives ${expected ?? "death by signal"}`, () =>
          check(tool === "keelson" ? KEELSON : tool, one, event as Event, expected));
      }
    }
  });
}
