// Three members as processes: the loss of the leader, new members, removed ones, wiped ones.
import assert from "node:assert/strict";
import { cpSync, readFileSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { joiningMember } from "../joining-member.ts";
import { runKeelson } from "../run-serve.ts";

let cluster: Cluster;
const added: MemberProcess[] = [];

before(async () => {
  cluster = await Cluster.start({
    product: "keelson",
    size: 3,
    flags: ["--snapshot-count=200", "--election-timeout=2000"],
  });
});
after(async () => {
  await Promise.all(added.map((member) => member.kill()));
  await cluster.stop();
});

const urls = (): string[] => cluster.members.map(({ clientUrl }) => clientUrl);
const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

/** Repeats until it succeeds, for what may have to wait: an election, five seconds of health. */
async function eventually<T>(attempt: () => Promise<T>, timeoutMs = 60_000): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await delay(100);
    }
  }
}

/** All of them hold the same at the same revision. */
async function requireEqualStores(endpoints: readonly string[]): Promise<void> {
  await using first = new Client({ endpoints: endpoints.slice(0, 1) });
  const { header } = await first.get("x");
  const hashes = await Promise.all(
    endpoints.map((endpoint) =>
      eventually(async () => {
        await using client = new Client({ endpoints: [endpoint] });
        return (await client.maintenance.hashKv(Number(header.revision))).hash;
      }),
    ),
  );
  assert.equal(new Set(hashes).size, 1, `hashes ${hashes.join(", ")}`);
}

test("what one member was told, all know; also after kill -9 of the leader", async () => {
  await using client = new Client({ endpoints: urls() });
  await client.put("a", "1");
  for (const endpoint of urls()) {
    await using other = new Client({ endpoints: [endpoint] });
    assert.equal(textOf((await other.getKey("a"))?.value), "1");
  }
  const leader = cluster.member(await cluster.leader());
  await leader.kill();
  const survivors = cluster.members.filter((member) => member !== leader).map(({ clientUrl }) => clientUrl);
  await using rest = new Client({ endpoints: survivors });
  await eventually(() => rest.put("a", "2"));
  leader.start();
  await leader.ready();
  await using back = new Client({ endpoints: [leader.clientUrl] });
  assert.equal(textOf((await back.getKey("a"))?.value), "2");
  await requireEqualStores(urls());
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

test("a leader that is stopped hands over first", async () => {
  const position = await cluster.leader();
  const leader = cluster.member(position);
  leader.signal("SIGTERM");
  assert.equal(await leader.ended(), 0);
  assert.match(readFileSync(leader.logFile, "utf8"), /transferred leadership/);
  await using rest = new Client({ endpoints: urls().filter((_, at) => at !== position) });
  await rest.put("handed", "over");
  leader.start();
  await leader.ready();
});

test("a fourth member joins with the leader's store, leads one that never heard of it, and is removed", async () => {
  await using client = new Client({ endpoints: urls(), requestTimeoutMs: 30_000 });
  // More than the log keeps for followers: the new member needs the store itself.
  for (let round = 0; round < 28; round++) {
    await Promise.all(Array.from({ length: 200 }, (_, at) => client.put(`key${at}`, `value ${round}`)));
  }
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const leader = cluster.member(await cluster.leader());
  const away = cluster.members.find((other) => other !== leader);
  await away?.kill();
  const { member } = await eventually(() => client.cluster.add([peerUrl], { isLearner: true }));
  const fourth = await joiningMember(client, { name: "m4", peerUrl, clientPort, directory: cluster.directory });
  added.push(fourth);
  fourth.start();
  await eventually(() => client.cluster.promote(member.id));
  await fourth.ready();
  await using newest = new Client({ endpoints: [fourth.clientUrl] });
  assert.equal(textOf((await newest.getKey("key199"))?.value), "value 27");
  await using old = new Client({ endpoints: [leader.clientUrl] });
  await eventually(() => old.maintenance.moveLeader(member.id));
  away?.start();
  await away?.ready();
  await requireEqualStores([...urls(), fourth.clientUrl]);
  assert.match(readFileSync(fourth.logFile, "utf8"), /installed a snapshot from the leader/);
  await fourth.kill();
  const directory = path.join(cluster.directory, "m4");
  cpSync(directory, `${directory}-before`, { recursive: true });
  fourth.start();
  await eventually(() => client.cluster.remove(member.id));
  assert.equal(await fourth.ended(), 0, "a removed member ends");
  assert.equal((await client.cluster.members()).length, 3);
  rmSync(directory, { recursive: true });
  renameSync(`${directory}-before`, directory);
  fourth.start();
  assert.equal(await fourth.ended(), 0, "one that was away while it was removed is told by its peers");
  assert.doesNotMatch(readFileSync(path.join(directory, "member", "identity.json"), "utf8"), /"removed": true/);
});

test("after a power cut a member with an empty disk does not vote for a new beginning; it waits, then says what to do", async () => {
  const [wiped, witness, late] = cluster.members;
  assert.ok(wiped !== undefined && witness !== undefined && late !== undefined);
  await Promise.all(cluster.members.map((member) => member.kill()));
  rmSync(path.join(cluster.directory, wiped.name), { recursive: true });
  wiped.start();
  const said = (): string => readFileSync(wiped.logFile, "utf8");
  await eventually(async () => assert.match(said(), /data directory is empty: waiting for other members/));
  witness.start(); // one of three: it cannot elect a leader, and knows enough
  assert.equal(await wiped.ended(), 2);
  assert.match(said(), /has already been bootstrapped in cluster [0-9a-f]+, but its data directory is empty/);
  late.start();
  await using client = new Client({ endpoints: [witness.clientUrl, late.clientUrl] });
  assert.equal(textOf((await eventually(() => client.getKey("handed")))?.value), "over", "nothing was lost");
});

test("a new cluster's member that is told to join needs somebody to ask", async () => {
  const [client = 0, peer = 0, nobody = 0] = await freePorts(3);
  const { status, stderr } = await runKeelson([
    ...["serve", "--name=x", `--data-dir=${path.join(cluster.directory, "x")}`, "--initial-cluster-state=existing"],
    ...[`--listen-client-urls=http://127.0.0.1:${client}`, `--listen-peer-urls=http://127.0.0.1:${peer}`],
    `--initial-advertise-peer-urls=http://127.0.0.1:${peer}`,
    `--initial-cluster=x=http://127.0.0.1:${peer},y=http://127.0.0.1:${nobody}`,
  ]);
  assert.equal(status, 2);
  assert.match(stderr, /cannot fetch cluster info from peer urls/);
});
