// Tests a member that restarts on a full disk. test/server/storage/full-disk.e2e.test.ts tests a single-member cluster
// on real files.
import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { ApiServer, createApiHost } from "../../../src/db/api/index.ts";
import { type MemberHost, startReadOnlyMember } from "../../../src/db/member/index.ts";
import { SERVE_DEFAULTS } from "../../../src/lab/engine/index.ts";
import { RunClock } from "../../support/memory/clock.ts";
import { MemberDisk } from "../../support/memory/disk.ts";

/** A gRPC message with a PutRequest for the key "a". */
const PUT = Buffer.from([0, 0, 0, 0, 3, 10, 1, 97]);
const UNAVAILABLE = "14";

/** Its timers take 100 times as long, so that a grace period outlasts any pause of the machine. */
class SlowClock extends RunClock {
  override after(ms: number, act: () => void) {
    return super.after(100 * ms, act);
  }
}

function startAmong(ids: readonly bigint[], api: MemberHost["api"], { hasBegun = true } = {}) {
  const clock = new RunClock();
  const firstMembers = ids.map((id) => ({ id, name: `m${id}`, peerUrls: [`http://m${id}:2380`], clientUrls: [] }));
  const disk = new MemberDisk({ clusterId: 7n, memberId: 1n, firstMembers });
  const storage = (hasBegun ? disk.withHistory() : disk).open({ clock, nonce: 1, storeBytes: () => 0 });
  const config = { ...SERVE_DEFAULTS, name: "m1", advertiseClientUrls: [] };
  return { ...startReadOnlyMember(config, { clock, storage, api }), [Symbol.dispose]: () => storage[Symbol.dispose]() };
}

async function linearizeAmong(ids: readonly bigint[], options?: { hasBegun: boolean }): Promise<void> {
  using running = startAmong(ids, { serve: () => undefined, close: () => Promise.resolve() }, options);
  await running.member.linearize().finally(() => running.stop());
}

test("a read-only member serves linearizable reads only if it is the only voter", async () => {
  await linearizeAmong([1n]);
  await assert.rejects(linearizeAmong([1n], { hasBegun: false }), { code: "unavailable" });
  await assert.rejects(linearizeAmong([1n, 2n, 3n]), {
    code: "unavailable",
    message: /only serves serializable reads$/,
  });
});

test("a read-only member that stops rejects a write in flight, instead of leaving its outcome unknown", async (t) => {
  const server = new ApiServer({ host: createApiHost(new SlowClock()) });
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  using running = startAmong([1n, 2n, 3n], server);
  const session = http2.connect(`http://127.0.0.1:${port}`);
  t.after(() => session.destroy());
  await once(session, "connect");
  const call = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.KV/Put",
    "content-type": "application/grpc",
  });
  const status = new Promise((resolve) => {
    call.on("response", (headers) => resolve(headers["grpc-status"]));
    call.on("close", () => resolve("no response"));
  });
  await promisify(session.ping.bind(session))();

  const stopped = running.stop();
  await delay(10); // the request is still on its way
  call.resume().end(PUT);
  assert.equal(await status, UNAVAILABLE);
  await stopped;
});
