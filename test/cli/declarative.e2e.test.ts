// The commands that a scheduler repeats: member trim, auth apply, and snapshot save --keep.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { fixtureOf } from "../releases/releases.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { eventually } from "../support/eventually.ts";
import { type Outcome, runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** The defaults are too short for a busy machine. */
const LONG_TIMEOUTS = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

function assertFails({ status, stderr }: Outcome, expected: number, message: RegExp): void {
  assert.match(stderr, message);
  assert.equal(status, expected);
}

test("member trim removes stopped members with high host numbers, and --check verifies the quorum", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 3 });
  await using client = new Client({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
  // The ports serve as the hosts' numbers.
  const portOf = ({ peerUrl }: { readonly peerUrl: string }): number => Number(new URL(peerUrl).port);
  const [low, middle, high] = cluster.members.toSorted((a, b) => portOf(a) - portOf(b));
  assert.ok(low && middle && high);
  const trim = (count: number, ...flags: readonly string[]): Promise<Outcome> =>
    runKeelson(["member", "trim", `${count}`, "--peer-url=http://127.0.0.1:{n}", ...flags], {
      env: { ...LONG_TIMEOUTS, KEELSON_ENDPOINTS: low.clientUrl },
    });
  const stranger = `http://127.0.0.2:${portOf(high)}`;
  await eventually("a learner with another host is added", () => client.cluster.add(stranger, { isLearner: true }));

  for (const flags of [[], ["--check"]])
    assertFails(await trim(1, "--peer-url=https://127.0.0.1:{n}", ...flags), 1, /matches no member; their peer URLs/);
  assertFails(await trim(portOf(middle), "--check"), 1, /leaves 1 of 3 voting members running.*keep at least 2/);
  assert.match((await trim(portOf(high), "--check")).stdout, /^Safe: stopping m\d leaves 2 of 3/);
  const checkRollout = (rollout: string, count = portOf(high) + 1): Promise<Outcome> =>
    trim(count, "--check", `--rollout=${rollout}`, "--dial-timeout=1s");
  await eventually("a restart is safe", async () => /^Safe: .* leaves 2 of 3/.test((await checkRollout("a:b")).stdout));
  assertFails(await checkRollout("a:b", portOf(high)), 1, /leaves 1 of 3 .*in two steps/);
  assertFails(await trim(1, "--rollout=a:b"), 2, /need --check/);
  for (const flag of ["--cacert=missing.crt", "--user=root"])
    assertFails(await trim(1, "--check", "--skip-without-secrets", flag), 0, /not checked, because .* is missing/);
  await eventually("trim rejects a running member", async () => {
    assertFails(await trim(portOf(high), "--command-timeout=1s"), 1, new RegExp(`still running; stop ${high.name}`));
  });

  await middle.stop();
  await eventually("the check excludes the stopped member", async () => {
    assertFails(await trim(portOf(high), "--check", "--dial-timeout=1s"), 1, new RegExp(`start ${middle.name} first`));
  });
  await eventually("a restart would lose the quorum", async () => {
    assertFails(
      await checkRollout("a:b"),
      1,
      new RegExp(`stopping ${high.name} leaves 1 .* start ${middle.name} first`),
    );
  });
  assert.equal((await checkRollout("a:a")).status, 0);
  await high.stop();
  const unchecked = await trim(portOf(middle), "--check", "--command-timeout=300ms");
  assertFails(unchecked, 0, /not checked, because no quorum is reachable/);

  await cluster.startMembers([middle]);
  await eventually("the stopped member restarts first, as in the repair of a failed rollout", async () =>
    (await checkRollout("a:b")).stdout.startsWith("Safe"),
  );
  assert.equal((await trim(portOf(high))).status, 0);
  const remaining = (await client.cluster.members()).flatMap(({ peerUrls }) => peerUrls);
  assert.deepEqual(remaining.sort(), [low.peerUrl, middle.peerUrl, stranger].sort());
});

test("auth apply changes only the users and roles that differ from the file", async () => {
  await using cluster = await Cluster.start({ product: "keelson", flags: ["--bcrypt-cost=4"] });
  const file = path.join(cluster.directory, "users.yaml");
  const apply = (text: string, env: NodeJS.ProcessEnv = {}): Promise<Outcome> => {
    writeFileSync(file, text);
    const words = ["auth", "apply", file, "--user=root", `--endpoints=${cluster.endpoints}`];
    return runKeelson(words, { env: { ...LONG_TIMEOUTS, ETCDCTL_PASSWORD: "r", R: "r", A: "a", ...env } });
  };
  const root = "root: { passwordEnv: R, roles: [root] }";
  const first = `
    users: { ${root}, ann: { passwordEnv: A, roles: [app, all] } }
    roles: { app: [{ type: readwrite, prefix: app/ }, { type: read, key: k }], all: [{ type: read, prefix: "" }] }`;
  assertFails(await apply("users: { root: { roles: [root] } }"), 1, /root would have no password/);
  const unintended = await apply(first);
  assertFails(unintended, 2, /role all has an empty prefix; .* allKeys: true/);
  assert.equal(unintended.stdout, "");
  const applied = await apply(first.replace('prefix: ""', "allKeys: true"));
  assert.match(applied.stdout, /Authentication Enabled\n$/);
  assert.deepEqual(await apply(first), { status: 0, stdout: "", stderr: "" });
  assertFails(await apply(first.replace("read, prefix", "readwrite, prefix")), 2, /role all has an empty prefix/);

  const second = `
    users: { root: { passwordEnv: R, roles: [root] }, ann: { passwordEnv: A, roles: [app] } }
    roles: { app: [{ type: read, prefix: app/ }] }`;
  assert.deepEqual((await apply(second, { R: "r2", A: "a2" })).stdout.split("\n"), [
    "Permission to read [app/, app0) is granted to role app",
    "Permission of k is revoked from role app",
    "Role all is revoked from user ann",
    "Password of ann updated",
    "Password of root updated",
    "",
  ]);
  const credentials = { user: "ann", password: "a2" };
  await using ann = new Client({ endpoints: cluster.endpoints, credentials, requestTimeoutMs: 60_000 });
  assert.equal(await ann.getKey("app/x"), undefined);
  await assert.rejects(ann.put("app/x", "1"), /permission denied/);
  await assert.rejects(ann.getKey("k"), /permission denied/);

  const asRoot = { R: "r2", ETCDCTL_PASSWORD: "r2" };
  assert.equal((await apply(`users: { ${root}, bob: {} }`, asRoot)).stdout, "User bob created\n");
  const rejected = await apply(`users: { ${root}, bob: { passwordEnv: A } }`, asRoot);
  assertFails(rejected, 1, /password of user bob, which was created without a password/);
  assert.equal(rejected.stdout, "");

  assertFails(await apply("users: {}"), 2, /needs the user root with the role root/);
  assertFails(await apply(`users: { ${root}, ann: { role: [] } }`), 2, /users\.ann: Unrecognized key: "role"/);
  assertFails(await apply(`users: { ${root}, ann: { roles: [x] } }`), 2, /role x, which is missing from roles/);
  assertFails(await apply(`users: { ${root} }`, { R: "" }), 2, /the password of root is missing: set R/);
  assertFails(await apply("users: {"), 2, /^keelson: .*users\.yaml, line 1: .*\n$/);
});

test("snapshot save --keep deletes older snapshots only after a success, and restore takes the newest", async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  const directory = path.join(cluster.directory, "backups");
  mkdirSync(directory);
  const older = ["snapshot-20010101T000000Z.db", "snapshot-20020101T000000Z.db"];
  for (const name of ["mine.db", ...older, "snapshot-20030101T000000Z.db.part"])
    writeFileSync(path.join(directory, name), "");
  const save = (...flags: readonly string[]): Promise<Outcome> =>
    runKeelson(["snapshot", "save", directory, ...flags], { env: LONG_TIMEOUTS });

  assertFails(await save(`--endpoints=${cluster.endpoints}`), 2, /backups is a directory; name a file, or add --keep/);
  assertFails(await save("--keep=1", `--endpoints=${cluster.endpoints}`, "--wal-dir=w"), 2, /needs --data-dir/);

  const [closedPort] = await freePorts(1);
  const failed = await save("--keep=1", `--endpoints=127.0.0.1:${closedPort}`, "--dial-timeout=100ms");
  assertFails(failed, 1, /no endpoint can be reached/);
  assert.deepEqual(readdirSync(directory).sort(), ["mine.db", ...older]);

  assert.equal((await save("--keep=2", `--endpoints=${cluster.endpoints}`)).status, 0);
  const [mine, kept, newest, ...others] = readdirSync(directory).sort();
  assert.deepEqual([mine, kept, others], ["mine.db", older[1], []]);

  const restore = (from: string): Promise<Outcome> =>
    runKeelson(["snapshot", "restore", from, `--data-dir=${temporaryDirectory()}`]);
  assert.match((await restore(directory)).stdout, new RegExp(`^Restoring .*${newest}\nRestored member`));
  assertFails(await restore(temporaryDirectory()), 2, /the directory contains no snapshots from snapshot save --keep/);
});

test("snapshot save --keep spares the last snapshot of another cluster, and of an earlier release", async () => {
  const directory = temporaryDirectory();
  const fileOf = (year: number): string => path.join(directory, `snapshot-${year}0101T000000Z.db`);
  await using lost = await Cluster.start({ product: "keelson" });
  await using empty = await Cluster.start({ product: "keelson" });
  const save = (cluster: Cluster, ...words: readonly string[]): Promise<Outcome> =>
    runKeelson(["snapshot", "save", ...words, `--endpoints=${cluster.endpoints}`], { env: LONG_TIMEOUTS });
  const released = execFileSync("tar", ["-xzOf", fixtureOf("59485f49", "stored.tar.gz"), "./backup.db"], {
    maxBuffer: 1 << 26,
  });
  for (const year of [2001, 2002]) writeFileSync(fileOf(year), released);
  await save(lost, fileOf(2003));
  copyFileSync(fileOf(2003), fileOf(2004));
  await save(empty, fileOf(2005));

  const { stdout } = await save(empty, directory, "--keep=1");
  assert.match(stdout, /Kept .*2004.*: the last snapshot of cluster [0-9a-f]+, at revision 1\n/);
  const files = readdirSync(directory).map((name) => path.join(directory, name));
  assert.deepEqual(files.sort().slice(0, -1), [fileOf(2002), fileOf(2004)]);
});
