import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { pino } from "pino";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { deriveClusterId, deriveMemberId } from "../../db/member/index.ts";
import { loadConfig, type ServerConfig } from "../config/server-config.ts";
import type { RemoteMember } from "../peers/index.ts";
import { awaitFirstStart } from "./await-first-start.ts";
import { bootstrap, firstIdentity } from "./bootstrap.ts";
import { requireNeverStarted } from "./data-loss.ts";
import type { FirstMember } from "./first-start.ts";

const A = "http://127.0.0.1:1001";
const B = "http://127.0.0.1:1002";

function config(dataDir: string, ...words: string[]): ServerConfig {
  const own = ["--name=a", `--initial-cluster=a=${A},b=${B}`, `--initial-advertise-peer-urls=${A}`];
  return loadConfig([`--data-dir=${dataDir}`, ...own, ...words], {}).config;
}

const ask = (...answers: RemoteMember[]) => ({ ask: () => Promise.resolve(answers) });
const ids = [deriveMemberId([A], "etcd-cluster"), deriveMemberId([B], "etcd-cluster")] as const;
const clusterId = deriveClusterId(ids);

function clusterWith(own: { clientUrls: string[] } | undefined): RemoteMember {
  const common = { name: "", isLearner: false };
  const members = own === undefined ? [] : [{ ...common, id: ids[0], peerUrls: [A], ...own }];
  return { clusterId, isBlank: false, members };
}

test("an initial member derives the same member and cluster IDs as etcd", async () => {
  const identity = await bootstrap(config(temporaryDirectory()), ask());
  assert.deepEqual([identity.memberId, identity.clusterId], [ids[0], clusterId]);
  assert.deepEqual(
    identity.firstMembers.map(({ id, name }) => ({ id, name })),
    ids.map((id) => ({ id, name: "" })),
  );
});

test("--initial-cluster must list this member with its advertised peer URLs", async () => {
  const directory = temporaryDirectory();
  const renamed = config(directory, "--name=c");
  await assert.rejects(bootstrap(renamed, ask()), /lists the members a, b; add this member, whose --name is "c"/);
  const moved = config(directory, "--initial-advertise-peer-urls=http://127.0.0.1:9");
  await assert.rejects(bootstrap(moved, ask()), /they must be equal/);
});

test("restore is rejected for a member that has already started in its cluster, or was removed", () => {
  const identity = firstIdentity(config("unused"));
  const requireNew = (own?: { clientUrls: string[] }) => requireNeverStarted(identity, clusterWith(own));
  assert.throws(() => requireNew({ clientUrls: ["http://127.0.0.1:1"] }), /has already been bootstrapped in cluster/);
  assert.throws(() => requireNew(), /was removed from cluster/);
  requireNew({ clientUrls: [] });
});

test("an initial member without data joins peers that were restored from a backup", async () => {
  const backup = "ab".repeat(32);
  const origin = { clusterId: deriveClusterId(ids, backup), backup, memberId: ids[1], isBlank: true };
  const options = { log: pino({ enabled: false }), onWaiting: () => undefined };
  const begin = (own: { clientUrls: string[] }) =>
    awaitFirstStart(config("unused"), options, { ask: () => Promise.resolve({ ...clusterWith(own), ...origin }) });
  const identity = await begin({ clientUrls: [] });
  assert.deepEqual([identity.clusterId, identity.memberId, identity.backup], [origin.clusterId, ids[0], backup]);
  assert.deepEqual(identity.firstMembers, [], "it cannot lead before it has the data");
  await assert.rejects(begin({ clientUrls: ["http://127.0.0.1:1"] }), /has already been bootstrapped/);
});

test("an initial member without data knows its restored peers, even if the responding peer has no data yet", async () => {
  const backup = "ab".repeat(32);
  const empty = { clusterId: deriveClusterId(ids, backup), backup, memberId: ids[1], isBlank: true, members: [] };
  const options = { log: pino({ enabled: false }), onWaiting: () => undefined };
  const { foundMembers } = await awaitFirstStart(config("unused"), options, { ask: () => Promise.resolve(empty) });
  assert.deepEqual(
    foundMembers.map(({ id }) => id),
    ids,
  );
});

test("an initial member without data reports that its peers belong to another cluster", async () => {
  const { promise: line, resolve } = Promise.withResolvers<string>();
  const other = { clusterId: 0xabcn, memberId: ids[1], isBlank: false, members: [] };
  let isDone = false;
  const options = { log: pino({}, { write: resolve }), onWaiting: () => undefined };
  // Finally respond with the expected cluster, so that the member stops polling.
  const ask = () =>
    Promise.resolve(isDone ? { ...clusterWith({ clientUrls: [] }), memberId: ids[1], isBlank: true } : other);
  const begun = awaitFirstStart(config("unused"), options, { ask });
  assert.match(await line, /\(of cluster abc\).*belong to another cluster\. To join it, run keelson member add/);
  isDone = true;
  await begun;
});

test("bootstrap waits until a peer from another cluster is empty, even if that peer stops responding", async () => {
  const three = config("unused", `--initial-cluster=a=${A},b=${B},c=http://127.0.0.1:1003`);
  const blank = (memberId: bigint): RemoteMember => ({
    clusterId: firstIdentity(three).clusterId,
    memberId,
    isBlank: true,
    members: [],
  });
  const answersOfC = [{ clusterId: 0xabcn, isBlank: false, members: [] }, undefined, undefined];
  const steps: string[] = [];
  await awaitFirstStart(
    three,
    { log: pino({ enabled: false }), onWaiting: (step) => steps.push(step) },
    { ask: async ({ id, name }) => (name === "c" && answersOfC.length > 0 ? answersOfC.shift() : blank(id)) },
  );
  assert.equal(answersOfC.length, 0);
  assert.match(steps.at(-1) ?? "", /waiting for c \(of another cluster\) of --initial-cluster$/);
});

test("an empty majority does not bootstrap before a slow peer reports that this member has run before", async () => {
  const three = config("unused", `--initial-cluster=a=${A},b=${B},c=http://127.0.0.1:1003`);
  const { clusterId, memberId } = firstIdentity(three);
  const published = { id: memberId, name: "a", peerUrls: [A], clientUrls: ["http://127.0.0.1:1"], isLearner: false };
  const ask = async ({ id, name }: FirstMember): Promise<RemoteMember> => {
    if (name === "b") return { clusterId, memberId: id, isBlank: true, members: [] };
    await setImmediate();
    return { clusterId, memberId: id, isBlank: false, members: [published] };
  };
  const started = awaitFirstStart(three, { log: pino({ enabled: false }), onWaiting: () => undefined }, { ask });
  await assert.rejects(started, /has already been bootstrapped/);
});

test("a joining member retries if its first requests get no response", async () => {
  const directory = temporaryDirectory();
  const cluster = clusterWith({ clientUrls: [] });
  const rounds = [[], [], [], [cluster]];
  const joining = config(directory, "--initial-cluster-state=existing");
  const identity = await bootstrap(joining, { ask: async () => rounds.shift() ?? [] });
  assert.equal(identity.clusterId, cluster.clusterId);
});

test("a replacement blames a lagging peer only if the peers of one cluster report different IDs for it", async () => {
  const joining = config(temporaryDirectory(), "--initial-cluster-state=existing");
  const published = () => clusterWith({ clientUrls: ["http://127.0.0.1:1"] });
  const replaced = {
    clusterId,
    isBlank: false,
    members: [{ id: 9n, name: "", peerUrls: [A], clientUrls: [], isLearner: false }],
  };
  await assert.rejects(bootstrap(joining, ask(replaced, published())), ({ message }: Error) => {
    assert.match(message, /has already been bootstrapped.* lists member 9 at this address.* is lagging/);
    assert.doesNotMatch(message, /member remove/);
    return true;
  });
  for (const other of [
    published(),
    clusterWith({ clientUrls: [] }),
    clusterWith(undefined),
    { ...replaced, clusterId: 7n },
  ])
    await assert.rejects(bootstrap(joining, ask(other, published())), /log\. Replace it: keelson member remove/);
});

test("a joining member takes its member and cluster IDs from the cluster", async () => {
  const directory = temporaryDirectory();
  const joining = config(directory, "--initial-cluster-state=existing");
  await assert.rejects(bootstrap(joining, ask()), /cannot fetch cluster info from peer urls: no response from .*1002;/);
  await assert.rejects(bootstrap(joining, ask(clusterWith(undefined))), /has no member with the peer URLs/);
  await assert.rejects(
    bootstrap(joining, ask(clusterWith({ clientUrls: ["http://127.0.0.1:1"] }))),
    /has already been bootstrapped/,
  );
  const lagging = clusterWith({ clientUrls: [] });
  const published = bootstrap(joining, ask(lagging, clusterWith({ clientUrls: ["http://127.0.0.1:1"] })));
  await assert.rejects(published, /has already been bootstrapped/, "the more up-to-date response wins");
  const remote = {
    clusterId: 7n,
    isBlank: false,
    members: [{ id: 9n, name: "", peerUrls: [A], clientUrls: [], isLearner: true }],
  };
  const identity = await bootstrap(joining, ask(remote));
  const foundMembers = [{ id: 9n, name: "", peerUrls: [A], clientUrls: [] }];
  assert.deepEqual(identity, {
    clusterId: 7n,
    memberId: 9n,
    firstMembers: [],
    foundMembers,
    logCreated: false,
    catchingUp: true,
    removed: false,
  });
});

test("bootstrap rejects a directory with etcd data or with files but no identity", async () => {
  const directory = temporaryDirectory();
  mkdirSync(path.join(directory, "etcd", "member", "snap"), { recursive: true });
  await assert.rejects(bootstrap(config(path.join(directory, "etcd")), ask()), /contains etcd data/);
  mkdirSync(path.join(directory, "half", "member", "wal"), { recursive: true });
  writeFileSync(path.join(directory, "half", "member", "wal", "x"), "x");
  await assert.rejects(
    bootstrap(config(path.join(directory, "half")), ask()),
    /has no identity\.json to tell which member/,
  );
});
