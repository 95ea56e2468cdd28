// Sign-ins at a real member, with the default cost of bcrypt and a single thread in libuv's pool.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Etcd3 } from "etcd3";
import { Client } from "../../../src/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { Channel } from "../../support/wire/channel.ts";
import { callRpc } from "../../support/wire/rpcs.ts";

/** Too large to be written on the event loop. */
const VALUE = "x".repeat(20_000);
const ROOT = { name: "root", password: "right" };

let cluster: Cluster;
let url: string;
let channel: Channel;
let token: string | undefined;

before(async () => {
  process.env["UV_THREADPOOL_SIZE"] = "1";
  cluster = await Cluster.start({ product: "keelson" });
  url = cluster.member(0).clientUrl;
  channel = await Channel.connect(url);
  await callRpc(channel, "UserAdd", ROOT);
  await callRpc(channel, "UserGrantRole", { user: "root", role: "root" });
  await callRpc(channel, "AuthEnable", {});
  const answer = await callRpc(channel, "Authenticate", ROOT);
  assert.ok(answer.ok);
  ({ token } = answer.response);
});

after(async () => {
  channel.close();
  await cluster.stop();
});

/** Sends many calls that each need a bcrypt hash on a separate connection. Resolves after the first response. */
async function flood(count: number, send: (own: Channel, at: number) => Promise<unknown>) {
  const own = await Channel.connect(url);
  let answered = 0;
  await Promise.race(Array.from({ length: count }, (_, at) => send(own, at).then(() => answered++)));
  return { isMostlyPending: () => answered < count / 2, [Symbol.dispose]: () => own.close() };
}

test("a flood of failed logins blocks neither a put nor a valid login", async () => {
  using wrong = await flood(400, (own, at) =>
    callRpc(own, "Authenticate", { name: at % 2 === 0 ? "root" : `unknown${at}`, password: `wrong${at}` }),
  );
  assert.ok((await callRpc(channel, "Put", { key: "a", value: VALUE }, { token })).ok);
  assert.ok((await callRpc(channel, "Authenticate", ROOT)).ok);
  assert.ok(wrong.isMostlyPending());
});

test("500 clients can authenticate as the same user concurrently", async (t) => {
  // The timeouts allow for a busy machine, and are still too short for 500 hashes.
  const options = { endpoints: [url], dialTimeoutMs: 20_000, requestTimeoutMs: 20_000, dialKeepAliveTimeoutMs: 20_000 };
  const credentials = { user: ROOT.name, password: ROOT.password };
  const ours = Array.from({ length: 450 }, () => new Client({ ...options, credentials }));
  const auth = { username: ROOT.name, password: ROOT.password };
  const theirs = Array.from({ length: 50 }, () => new Etcd3({ hosts: url, auth }));
  t.after(() => Promise.all([...ours, ...theirs].map((client) => client.close())));
  await Promise.all([
    ...ours.map((client, at) => client.put(`ours/${at}`, "v")),
    ...theirs.map((client, at) => client.put(`theirs/${at}`).value("v").exec()),
  ]);
  const counted = await callRpc(channel, "Range", { key: "ours/", range_end: "u", count_only: true }, { token });
  assert.equal(counted.ok && Number(counted.response.count), 500);
});

test("a put doesn't wait for the hashes of new passwords", async () => {
  using added = await flood(200, (own, at) => callRpc(own, "UserAdd", { name: `user${at}`, password: "1" }, { token }));
  assert.ok((await callRpc(channel, "Put", { key: "a", value: VALUE }, { token })).ok);
  assert.ok(added.isMostlyPending());
});
