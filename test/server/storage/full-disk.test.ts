// A disk that takes no more: the member ends and says why, and keeps what it acknowledged.
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { MemberProcess } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const PROGRAM = path.resolve(import.meta.dirname, "../../../bin/keelson");
/** Lengths of files, in units of 512 bytes: 17 MiB, which a segment of the log just does not have; and less than a start writes. */
const FILE_BLOCKS = { running: 34_816, starting: 64 };
const VALUE = Buffer.alloc(200_000, "x");
const PUTS_MAX = 400;

function endOf(child: ChildProcess): Promise<number | null> {
  return new Promise((resolve) => {
    if (child.exitCode === null) child.once("close", resolve);
    else resolve(child.exitCode);
  });
}

test("a member with a full disk exits with a reason, serves reads when it is restarted, and loses nothing", async () => {
  const directory = temporaryDirectory();
  const [client = 0, peer = 0] = await freePorts(2);
  const clientUrl = `http://127.0.0.1:${client}`;
  const flags = [
    ...["--name=m1", `--data-dir=${directory}/m1`, `--listen-client-urls=${clientUrl}`],
    ...[`--listen-peer-urls=http://127.0.0.1:${peer}`, "--election-timeout=500"],
  ];
  let log = "";
  const start = (blocksMax: number): ChildProcess => {
    const words = ["-c", `ulimit -f ${blocksMax}; exec "$0" "$@"`, PROGRAM, "serve", ...flags];
    const started = spawn("sh", words, { stdio: ["ignore", "ignore", "pipe"] });
    started.stderr?.setEncoding("utf8").on("data", (text: string) => {
      log += text;
    });
    return started;
  };
  let child = start(FILE_BLOCKS.running);
  const acknowledged: string[] = [];
  try {
    await using writer = new Client({ endpoints: [clientUrl], dialTimeoutMs: 10_000, requestTimeoutMs: 20_000 });
    for (let at = 0; at < PUTS_MAX && child.exitCode === null; at++) {
      const key = `key${at}`;
      // A member that is slow to start refuses the first ones.
      await writer.put(key, VALUE).then(
        () => acknowledged.push(key),
        () => undefined,
      );
    }
    assert.equal(await endOf(child), 1, log);
    assert.match(log, /"level":"fatal".*fatal error, shutting down/);
    assert.ok(acknowledged.length > 0);
    child = start(FILE_BLOCKS.starting);
    await using client = new Client({ endpoints: [clientUrl], dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });
    for (const key of acknowledged) assert.equal((await client.getKey(key))?.value.length, VALUE.length, key);
    await assert.rejects(client.put("key", "value"), /the disk of this member is full; it only serves reads$/);
    assert.match(await (await fetch(`${clientUrl}/health`)).text(), /ALARM NOSPACE/);
    assert.match(log, /the disk is full: this member only serves reads/);
    child.kill("SIGTERM");
    assert.equal(await endOf(child), 0, log);
    const member = new MemberProcess({ product: "keelson", name: "m1", clientUrl, flags, logFile: `${directory}/log` });
    member.start();
    try {
      await member.ready();
      await using reader = new Client({ endpoints: [clientUrl] });
      for (const key of acknowledged) assert.equal((await reader.getKey(key))?.value.length, VALUE.length, key);
    } finally {
      await member.kill();
      member.closeLog();
    }
  } finally {
    child.kill("SIGKILL");
  }
});
