// A member that starts empty in a cluster with users serves no calls until it has caught up once.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { pino } from "pino";
import { Client } from "../../../src/client/index.ts";
import { loadConfig } from "../../../src/server/config/server-config.ts";
import { Repairs } from "../../../src/server/metrics/repairs.ts";
import { startReadOnlyServer } from "../../../src/server/read-only-server.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { postToGateway } from "../../support/wire/gateway.ts";

const FLAGS = ["--bcrypt-cost=4", "--heartbeat-interval=50", "--election-timeout=500"];
const SECRET = "written before authentication was turned on";
const CATCHING_UP = /rpc not supported for learner/;
const READ = { key: btoa("secret"), serializable: true };

let cluster: Cluster;
let client: Client;

/** The body of the response; empty while the member doesn't listen. */
function post(member: MemberProcess, route: string, request: object, headers = {}): Promise<string> {
  return postToGateway(member, route, request, headers).catch(() => "");
}

async function startListening(member: MemberProcess): Promise<void> {
  member.start();
  await member.alive();
}

function startAsIfDiskFull({ flags }: MemberProcess): ReturnType<typeof startReadOnlyServer> {
  const events = { started() {}, leader() {}, ready() {} };
  const options = {
    events,
    log: pino({ enabled: false }),
    droppedLogLines: () => 0,
    repairs: new Repairs(),
    version: "0.0.0",
  };
  return startReadOnlyServer(loadConfig(flags, {}).config, options);
}

before(async () => {
  cluster = await Cluster.create({ product: "keelson", size: 3, flags: FLAGS });
  const first = cluster.members.slice(0, 2);
  await cluster.startMembers(first);
  client = new Client({
    endpoints: first.map(({ clientUrl }) => clientUrl),
    credentials: { user: "root", password: "1" },
  });
  await client.put("secret", SECRET);
  for (let count = 0; count < 100; count++) await client.put("filler", "x".repeat(100_000));
  await client.put("last", "1");
});
after(async () => {
  client.close();
  await cluster.stop();
});

test("an initial member that starts late serves no stale reads while it replays the log", async () => {
  const late = cluster.member(2);
  late.start();
  const ask = async (): Promise<void> => {
    const read = async () => {
      const answer = await post(late, "kv/range", { ...READ, key: btoa("last") });
      return answer.includes('"header"') && answer;
    };
    assert.match(await eventually("the member serves a read", read, { intervalMs: 1 }), /"kvs"/);
  };
  await Promise.all([ask(), ask(), late.ready()]);
});

test("a learner rejects calls until its first catch-up, even after a restart, and then needs no quorum", async () => {
  await post(cluster.member(0), "auth/user/add", { name: "root", password: "1" });
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  const token = JSON.parse(await post(cluster.member(0), "auth/authenticate", { name: "root", password: "1" })).token;
  const learner = await cluster.createJoiner("m4");
  learner.addFlags(...FLAGS);
  const added = { peerURLs: [learner.peerUrl], isLearner: true };
  await eventually("the leader has been known for 5 s, and adds the learner", async () =>
    assert.match(await post(cluster.member(0), "cluster/member/add", added, { authorization: token }), /"member"/),
  );
  await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);
  const status = async (path: string) => (await fetch(learner.clientUrl + path)).status;
  await eventually("m1 has no leader", async () =>
    assert.match(await (await fetch(`${cluster.member(0).clientUrl}/health`)).text(), /NO LEADER/),
  );

  for (const start of ["first start", "restart"]) {
    await learner.kill();
    await startListening(learner);
    for (const path of ["kv/range", "watch", "maintenance/snapshot", "maintenance/transfer-leadership"])
      assert.match(await post(learner, path, READ, { "keelson-forward": "1" }), CATCHING_UP, `${start}: ${path}`);
    const paths = ["/ui/figures", "/health", "/health?serializable=true", "/version", "/metrics"];
    assert.deepEqual(await Promise.all(paths.map(status)), [503, 503, 200, 200, 200], start);
  }

  await learner.kill();
  const readOnly = await startAsIfDiskFull(learner);
  const answer = await post(learner, "kv/range", READ);
  await readOnly.stop();
  assert.match(answer, CATCHING_UP);

  learner.start();
  cluster.member(1).start();
  await learner.ready();
  await Promise.all([learner, ...cluster.members].map((member) => member.kill()));
  await startListening(learner);
  assert.ok((await post(learner, "kv/range", READ, { authorization: token })).includes(btoa(SECRET)));
  assert.equal(await status("/ui/figures"), 401);
});
