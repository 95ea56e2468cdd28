// Tests calls with a token on a follower that has not applied `auth enable` yet, and therefore lacks the token key.
import assert from "node:assert/strict";
import { Auth, Election, KV, Lock } from "../../../src/protocol/etcd/proto/index.ts";
import { type Stage, testOnStage } from "../../client/virtual-time/stage.ts";
import { bytes, text } from "./text.ts";

const ROOT = { name: "root", password: "secret" };
/** Shorter than an election timeout. */
const LAG_MS = 600;
const THREE_MEMBERS = { size: 3 };

/** Returns a token, and the connection to a follower that lags. The connection does not retry after a rejected token. */
async function enableDuringLag({ run }: Stage, lagsBehind: "the first user" | "enabling") {
  await run.client().put("key", "value");
  const follower = run.cluster.member(run.members.find((name) => name !== run.leader) ?? assert.fail());
  const leader = run.client({ endpoints: [run.cluster.member(run.leader ?? assert.fail()).endpoint] });
  const lag = () => run.inflict({ kind: "partition", target: follower.name, ms: LAG_MS });
  if (lagsBehind === "the first user") lag();
  await leader.auth.addUser(ROOT.name, ROOT.password);
  await leader.auth.grantRole(ROOT.name, "root");
  if (lagsBehind === "enabling") lag();
  await leader.auth.enable();
  const { token } = await leader.connection.unary(Auth.method.authenticate, ROOT);
  assert.equal(follower.running?.auth.isEnabled, false);
  assert.equal(follower.running?.auth.users.length, lagsBehind === "enabling" ? 1 : 0);
  return { token, connection: run.client({ endpoints: [follower.endpoint] }).connection };
}

for (const lagsBehind of ["the first user", "enabling"] as const) {
  testOnStage(
    `a follower that lags behind ${lagsBehind} accepts a valid token, and applies the write once`,
    async (stage) => {
      const { token, connection } = await enableDuringLag(stage, lagsBehind);
      const metadata = { token };
      const [{ kvs: before }] = await Promise.all([
        connection.unary(KV.method.range, { key: bytes("key") }, { kind: "read", metadata }),
        connection.unary(KV.method.put, { key: bytes("new") }, { kind: "write", metadata }),
      ]);
      const { kvs: after } = await connection.unary(KV.method.range, { key: bytes("new") }, { kind: "read", metadata });
      assert.deepEqual([before.length, after[0]?.version], [1, 1n]);
    },
    THREE_MEMBERS,
  );

  testOnStage(
    `a follower that lags behind ${lagsBehind} serves a lock and a campaign`,
    async (stage) => {
      const { token, connection } = await enableDuringLag(stage, lagsBehind);
      const write = { kind: "write", metadata: { token } } as const;
      const [{ key }, { leader }] = await Promise.all([
        connection.unary(Lock.method.lock, { name: bytes("lock") }, write),
        connection.unary(Election.method.campaign, { name: bytes("election") }, write),
      ]);
      assert.match(text(key), /^lock\//);
      assert.match(text(leader?.key ?? assert.fail()), /^election\//);
    },
    THREE_MEMBERS,
  );

  testOnStage(
    `a follower that lags behind ${lagsBehind} rejects a forged token`,
    async (stage) => {
      const { token, connection } = await enableDuringLag(stage, lagsBehind);
      const metadata = { token: `${token}x` };
      const put = connection.unary(KV.method.put, { key: bytes("new") }, { kind: "write", metadata });
      await assert.rejects(put, { code: "unauthenticated", message: "etcdserver: invalid auth token" });
    },
    THREE_MEMBERS,
  );
}

testOnStage(
  "a lagging follower executes neither a cancelled write nor a cancelled lock",
  async (stage) => {
    const { token, connection } = await enableDuringLag(stage, "enabling");
    const metadata = { token };
    const cancelled = { kind: "write", metadata, signal: AbortSignal.timeout(100) } as const;
    await Promise.all([
      assert.rejects(connection.unary(KV.method.put, { key: bytes("new") }, cancelled)),
      assert.rejects(connection.unary(Lock.method.lock, { name: bytes("new") }, cancelled)),
    ]);
    await stage.run.sleep(2 * LAG_MS);
    const range = { key: bytes("new"), rangeEnd: bytes("nex") };
    const { count } = await connection.unary(KV.method.range, range, { kind: "read", metadata });
    assert.equal(count, 0n);
  },
  THREE_MEMBERS,
);
