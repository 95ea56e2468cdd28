// Three members as processes: the loss of the leader, new members, removed ones, wiped ones.
import assert from "node:assert/strict";
import { cpSync, readFileSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { fetchText } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeelson } from "../../support/run-program.ts";

let cluster: Cluster;

before(async () => {
  cluster = await Cluster.start({
    product: "keelson",
    size: 3,
    flags: ["--snapshot-count=200", "--election-timeout=2000"],
  });
});
after(() => cluster.stop());

const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

/** Asserts that all members have the same hash at the same revision. */
async function requireEqualStores(endpoints: readonly string[]): Promise<void> {
  await using first = new Client({ endpoints: endpoints.slice(0, 1) });
  const { header } = await first.get("x");
  const hashes = await Promise.all(
    endpoints.map((endpoint) =>
      eventually(`${endpoint} has the revision`, async () => {
        await using client = new Client({ endpoints: [endpoint] });
        return (await client.maintenance.hashKv(Number(header.revision))).hash;
      }),
    ),
  );
  assert.equal(new Set(hashes).size, 1, `hashes ${hashes.join(", ")}`);
}

test("a write on one member is visible on all members, even after kill -9 of the leader", async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("a", "1");
  for (const endpoint of cluster.clientUrls) {
    await using other = new Client({ endpoints: [endpoint] });
    assert.equal(textOf((await other.getKey("a"))?.value), "1");
  }
  const leader = cluster.member(await cluster.leader());
  await leader.kill();
  const survivors = cluster.members.filter((member) => member !== leader).map(({ clientUrl }) => clientUrl);
  await using rest = new Client({ endpoints: survivors });
  await eventually("a new leader takes a write", () => rest.put("a", "2"));
  leader.start();
  await leader.ready();
  await using back = new Client({ endpoints: [leader.clientUrl] });
  assert.equal(textOf((await back.getKey("a"))?.value), "2");
  await requireEqualStores(cluster.clientUrls);
});

test("move-leader at a follower names the endpoint of the leader", async () => {
  const leader = cluster.member(await cluster.leader());
  const follower = cluster.members.find((member) => member !== leader) ?? assert.fail();
  const { status, stderr } = await runKeelson(["move-leader", "1", "--endpoints", follower.clientUrl]);
  assert.equal(status, 1);
  assert.match(
    stderr,
    new RegExp(`^Error: no leader endpoint given .*: retry with --endpoints ${leader.clientUrl}\n$`),
  );
});

test("a leader transfers leadership before it shuts down", async () => {
  const position = await cluster.leader();
  const leader = cluster.member(position);
  assert.equal(await leader.stop(), 0);
  assert.match(leader.log, /transferred leadership/);
  await using rest = new Client({ endpoints: cluster.clientUrls.filter((_, at) => at !== position) });
  await rest.put("handed", "over");
  leader.start();
  await leader.ready();
});

test("a fourth member joins by snapshot, leads a member that missed its addition, and is removed", async () => {
  await using client = new Client({ endpoints: cluster.clientUrls, requestTimeoutMs: 30_000 });
  // Write more entries than the log retains, so that the new member needs a snapshot.
  for (let round = 0; round < 28; round++) {
    await Promise.all(Array.from({ length: 200 }, (_, at) => client.put(`key${at}`, `value ${round}`)));
  }
  const fourth = await cluster.createJoiner("m4");
  const leader = cluster.member(await cluster.leader());
  // Once the learner has been added, the leader retains its log for it.
  await eventually("the leader has trimmed its log", async () =>
    /^etcd_debugging_snap_save_total_duration_seconds_count [1-9]/m.test(await fetchText(leader, "/metrics")),
  );
  const away = cluster.members.find((other) => other !== leader);
  await away?.kill();
  const { member } = await eventually("a learner is added", () =>
    client.cluster.add([fourth.peerUrl], { isLearner: true }),
  );
  fourth.start();
  await eventually("it is promoted", () => client.cluster.promote(member.id));
  await fourth.ready();
  await using newest = new Client({ endpoints: [fourth.clientUrl] });
  assert.equal(textOf((await newest.getKey("key199"))?.value), "value 27");
  await using old = new Client({ endpoints: [leader.clientUrl] });
  await eventually("it leads", () => old.maintenance.moveLeader(member.id));
  away?.start();
  await away?.ready();
  await requireEqualStores([...cluster.clientUrls, fourth.clientUrl]);
  assert.match(fourth.log, /installed a snapshot from the leader/);
  await fourth.kill();
  const directory = fourth.dataDir;
  cpSync(directory, `${directory}-before`, { recursive: true });
  fourth.start();
  await eventually("it is removed", () => client.cluster.remove(member.id));
  assert.equal(await fourth.ended(), 0, "a removed member exits");
  assert.equal((await client.cluster.members()).length, 3);
  rmSync(directory, { recursive: true });
  renameSync(`${directory}-before`, directory);
  fourth.start();
  assert.equal(await fourth.ended(), 0, "a member that was down during its removal learns of it from its peers");
  assert.doesNotMatch(readFileSync(path.join(directory, "member", "identity.json"), "utf8"), /"removed": true/);
});

test("after a full outage, a wiped member waits instead of bootstrapping, and then exits with advice", async () => {
  const [wiped, witness, late] = cluster.members;
  assert.ok(wiped !== undefined && witness !== undefined && late !== undefined);
  await Promise.all(cluster.members.map((member) => member.kill()));
  rmSync(wiped.dataDir, { recursive: true });
  wiped.start();
  await wiped.logs("data directory is empty: waiting for other members");
  witness.start(); // no quorum, but this member knows that the wiped member has run before
  assert.equal(await wiped.ended(), 2);
  assert.match(wiped.log, /has already been bootstrapped in cluster [0-9a-f]+, but its data directory is empty/);
  late.start();
  await using client = new Client({ endpoints: [witness.clientUrl, late.clientUrl] });
  assert.equal(
    textOf((await eventually("a read succeeds", () => client.getKey("handed")))?.value),
    "over",
    "nothing was lost",
  );
});

test("a joining member exits if no peer responds", async () => {
  await using unstarted = await Cluster.create({ product: "keelson" });
  const { flags } = await unstarted.createJoiner("m2");
  const { status, stderr } = await runKeelson(["serve", ...flags]);
  assert.equal(status, 2);
  assert.match(stderr, /cannot fetch cluster info from peer urls/);
});
