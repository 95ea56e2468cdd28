// A member's memory stays bounded while it sends twice as much data as its memory limit, to a reader that lags.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { anonymousBytes } from "../../../bench/peer/usage.ts";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { KEELSON } from "../../support/repository.ts";

const MIB = 1024 * 1024;
const LIMIT_BYTES = 192 * MIB;
const VALUE = Buffer.alloc(MIB / 8, "v");
const KEYS = (2 * LIMIT_BYTES) / VALUE.length;
const WRITERS = 8;
/** A reader pauses this long, so that a member that ignored its pace would run ahead. */
const PAUSE_MS = 1500;
const TIMEOUT_MS = 120_000;

describe("a member's memory stays within its limit", { skip: process.platform !== "linux" && "needs Linux" }, () => {
  let cluster: Cluster;
  let member: MemberProcess;
  let client: Client;

  before(async () => {
    cluster = await Cluster.create({ product: "keelson" });
    member = cluster.member(0);
    // Nothing enforces this limit: the member only sees it.
    member.prefix = ["env", `NODE_OPTIONS=--import=data:text/javascript,process.constrainedMemory=()=>${LIMIT_BYTES}`];
    await cluster.startMembers();
    client = new Client({ endpoints: [member.clientUrl], requestTimeoutMs: TIMEOUT_MS });
    const write = async (first: number): Promise<void> => {
      for (let at = first; at < KEYS; at += WRITERS) await client.put(`key/${at}`, VALUE);
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, first) => write(first)));
  });

  after(() => {
    client.close();
    return cluster.stop();
  });

  test("during a watch's replay", async () => {
    using _check = checkMemory(member);
    await using watcher = client.watch("key/", { prefix: true, startRevision: 1 });
    await watcher.ready();
    await delay(PAUSE_MS);
    let received = 0;
    for await (const { events } of watcher) {
      received += events.length;
      if (received === KEYS) break;
    }
    assert.equal(received, KEYS);
    assert.equal(watcher.wasInterrupted, false, "the member closed the connection, instead of waiting for the reader");
  });

  test("during an export", async () => {
    using _check = checkMemory(member);
    const words = ["export", "key/", `--endpoints=${member.clientUrl}`, `--command-timeout=${TIMEOUT_MS}ms`];
    const child = spawn(KEELSON, words, { stdio: ["ignore", "pipe", "inherit"] });
    const closed = once(child, "close");
    let bytes = 0;
    for await (const chunk of child.stdout) {
      if (bytes === 0) await delay(PAUSE_MS);
      bytes += chunk.length;
    }
    assert.deepEqual(await closed, [0, null]);
    assert.ok(bytes > KEYS * VALUE.length, `${bytes} bytes`);
  });

  for (const sorting of [{}, { sortBy: "key", order: "ascend" }] as const) {
    test(`during a range in key order, with the options ${JSON.stringify(sorting)}`, async () => {
      using _check = checkMemory(member);
      assert.equal((await client.get("key/", { prefix: true, ...sorting })).kvs.length, KEYS);
    });
  }
});

/** Samples the member's memory until the result is disposed, and then asserts that the peak was within the limit. */
function checkMemory({ pid }: MemberProcess): Disposable {
  let peakBytes = 0;
  const sample = (): void => {
    peakBytes = Math.max(peakBytes, anonymousBytes(pid ?? assert.fail("the member has exited")));
  };
  const timer = setInterval(sample, 20);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      sample();
      assert.ok(peakBytes < LIMIT_BYTES, `the member used ${Math.round(peakBytes / MIB)} MiB`);
    },
  };
}
