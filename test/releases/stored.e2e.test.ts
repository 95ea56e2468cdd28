// Checks that the current code reads every file that a release stored, without data loss. The fixtures were written by
// each release's own code (record-stored.ts).
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, globSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { describe, type TestContext, test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { StateFile } from "../../src/course/replica/state-file.ts";
import { NODE_FILES } from "../../src/db/adapters/files/index.ts";
import { REVISION_BUMP } from "../../src/db/replica/index.ts";
import { open } from "../../src/embedded/index.ts";
import { dataLayout, readIdentity, recentRepairs } from "../../src/server/identity/index.ts";
import { readOrigin } from "../../src/server/index.ts";
import { fetchText } from "../support/cluster/auto-cluster.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { hasOnlySqlite } from "../support/cluster/store-engine.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { runKeelson } from "../support/run-program.ts";
import { skipInShortRun } from "../support/short-run.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { CLUSTER_VERSIONS, fixtureOf, RELEASES } from "./releases.ts";
import {
  type Answers,
  base64,
  COURSE_RUN,
  type Exchange,
  endsInRecycledSegment,
  grantingPut,
  hasStaleWalFrames,
  identityFlags,
  jwtFlag,
  keelson,
  listKeyBytes,
  listKeys,
  memberOn,
  mergeShards,
  outlineOf,
  post,
  READ_ALL,
  repairPeerUrl,
  signIn,
} from "./stored.ts";

const DAY_MS = 24 * 60 * 60 * 1000;
const READ = { path: "kv/range", request: { key: base64("app/0"), serializable: true } };
const WRITE = { path: "kv/put", request: { key: base64("app/0"), value: base64("new") } };

async function assertAnswers(member: MemberProcess, exchanges: readonly Exchange[], token?: string): Promise<void> {
  for (const exchange of exchanges) {
    assert.deepEqual(await post(member, exchange, token), exchange.response, JSON.stringify(exchange.request));
  }
}

/** Like `assertAnswers`, after a recovery that has raised the revision and discarded the history. */
async function assertCurrentAnswers(
  member: MemberProcess,
  exchanges: readonly Exchange[],
  token?: string,
): Promise<void> {
  const { revision: current } = await post(member, READ_ALL, token);
  for (const { path: route, request, response } of exchanges) {
    const { revision: readAt, ...latest } = Object(request);
    const { revision, ...fields } = Object(response);
    const needsHistory = route === "maintenance/hashkv" || Number(readAt) < Number(revision);
    if (needsHistory) continue;
    assert.ok(Number(current) >= Number(revision) + REVISION_BUMP);
    const raised = { ...fields, revision: current };
    await assertAnswers(member, [{ path: route, request: latest, response: raised }], token);
  }
}

/** Asserts that the token has the permissions of the user `reader`, and no others. */
async function assertReader(member: MemberProcess, token: string): Promise<void> {
  assert.equal((await post(member, READ, token))["count"], "1");
  const secret = { ...READ, request: { ...READ.request, key: base64("private/") } };
  await assert.rejects(post(member, secret, token), /permission denied/);
  await assert.rejects(post(member, READ), /user name is empty/);
}

/** The path and type of each field of a JSON value. Lists of texts may be empty, so their items don't count. */
function fieldsOf(value: unknown, at = ""): readonly string[] {
  if (typeof value !== "object" || value === null) return [`${at}: ${typeof value}`];
  const fields = Object.entries(value).filter(([, item]) => !Array.isArray(value) || typeof item === "object");
  return [at, ...fields.flatMap(([name, item]) => fieldsOf(item, `${at}.${name}`))];
}

/** A short run covers the oldest release, the last one that used lmdb, and the newest. */
const SHORT_RUN_RELEASES = [RELEASES[0], "a7c46200", RELEASES.at(-1)];

for (const release of RELEASES) {
  const skip = !SHORT_RUN_RELEASES.includes(release) && skipInShortRun;
  describe(`files stored by release ${release}`, { skip }, () => {
    const directory = temporaryDirectory();
    execFileSync("tar", ["-xzf", fixtureOf(release, "stored.tar.gz"), "-C", directory]);
    const answers: Answers = JSON.parse(readFileSync(path.join(directory, "answers.json"), "utf8"));
    const { store, tokens, barredLeases, remainingLeaseSeconds, repairs, exported, sqliteWal, historyId } = answers;
    const run = (...words: readonly string[]): string => keelson(words, { checkout: ROOT, directory });

    const start = async (t: TestContext, name: string, flags: readonly string[]): Promise<MemberProcess> => {
      const member = await memberOn(name, { directory, flags });
      t.after(() => member.kill());
      member.start();
      return member;
    };

    /** Asserts that the converted store has all data and passwords, and that a new write survives a crash. */
    const assertIntact = async (member: MemberProcess, assertStore = assertAnswers): Promise<void> => {
      await member.ready();
      assert.ok(hasOnlySqlite(member.dataDir));
      const root = tokens && (await signIn(member, "root"));
      await assertStore(member, store, root);
      if (tokens !== undefined) await assertReader(member, await signIn(member, "reader"));
      const { revision } = await post(member, WRITE, root);
      await member.kill();
      member.start();
      await member.ready();
      assert.equal((await post(member, READ, root))["revision"], revision);
    };

    test("a crashed member's data directory opens with all its data, and its auth token stays valid", async (t) => {
      const member = await start(t, "alone", identityFlags("first"));
      await assertIntact(member);
      if (tokens === undefined) return;
      // The tokens of 0.1.0 have no time of issue, so their users must log in again.
      if (release === "915ba75") await assert.rejects(post(member, READ, tokens.signed), /invalid auth token/);
      else await assertReader(member, tokens.signed);
    });

    test("a joined member's data directory serves local reads without a quorum, and accepts its JWT", async (t) => {
      const flags = [...identityFlags("second"), "--initial-cluster-state=existing"];
      const member = await start(t, "joined", tokens === undefined ? flags : [...flags, jwtFlag(directory)]);
      await member.alive();
      if (tokens === undefined)
        await assertAnswers(
          member,
          store.filter((exchange) => exchange.path === READ.path),
        );
      else assert.equal((await post(member, READ, tokens.jwt))["count"], "1");
      await member.kill();
      member.addFlags("--force-new-cluster");
      member.start();
      await assertIntact(member, assertCurrentAnswers);
      if (tokens !== undefined) await assertReader(member, tokens.jwt);
      const [backup = ""] = globSync(path.join(member.dataDir, "before-force-*.db"));
      run("snapshot", "restore", backup, "--bump-revision=0", "--data-dir=before-force", ...identityFlags("first"));
      await assertIntact(await start(t, "before-force", identityFlags("first")));
    });

    test("a data directory restored by the release opens with all its data", async (t) => {
      await assertIntact(await start(t, "restored", identityFlags("first")));
    });

    test("a backup saved by the release is restored with all its data", async (t) => {
      run("snapshot", "restore", "backup.db", "--bump-revision=0", "--data-dir=from-backup", ...identityFlags("first"));
      await assertIntact(await start(t, "from-backup", identityFlags("first")));
    });

    if (sqliteWal !== undefined) {
      cpSync(path.join(directory, "sqlite-wal"), path.join(directory, "lost-wal"), { recursive: true });
      test("writes that exist only in SQLite's WAL are recovered, and survive another crash", async (t) => {
        const reusesWal = RELEASES.indexOf(release) >= RELEASES.indexOf("aed5dd1e");
        assert.equal(hasStaleWalFrames(path.join(directory, "sqlite-wal")), reusesWal);
        const member = await start(t, "sqlite-wal", identityFlags("first"));
        await member.ready();
        await assertAnswers(member, sqliteWal);
        await member.kill();
        member.start();
        await member.ready();
        await assertAnswers(member, sqliteWal);
      });

      test("the same directory is rejected without SQLite's WAL", async (t) => {
        for (const file of globSync(path.join(directory, "lost-wal/member/store/*/*-wal"))) rmSync(file);
        const member = await start(t, "lost-wal", identityFlags("first"));
        member.reportsExit = false;
        await assert.rejects(member.ready(), /exited/);
        await member.ended();
        assert.match(member.log, /the store is at entry \d+ of the log, but had been durable at \d+/);
      });
    }

    const { recycled } = answers;
    if (recycled !== undefined) {
      test("a log that ends in a recycled segment has all its writes, and survives another crash", async (t) => {
        assert.ok(endsInRecycledSegment(path.join(directory, "recycled")));
        const member = await start(t, "recycled", identityFlags("first"));
        await member.ready();
        await assertAnswers(member, recycled);
        await member.kill();
        member.start();
        await member.ready();
        await assertAnswers(member, recycled);
      });
    }

    if (historyId !== undefined) {
      cpSync(path.join(directory, "repaired"), path.join(directory, "with-history"), { recursive: true });
      test("a data directory and its backup keep their history ID", () => {
        run("snapshot", "save", "with-history.db", "--data-dir=with-history");
        for (const backup of ["repaired.db", "with-history.db"])
          assert.partialDeepStrictEqual(readOrigin(path.join(directory, backup)), { historyId: BigInt(historyId) });
      });
    }

    // Since cluster version 8, these facts belong to the replicated history.
    if (historyId !== undefined && CLUSTER_VERSIONS[release] < 8) {
      test("identity files keep the default of compaction, and the origin of a restore", () => {
        const identityOf = (name: string) =>
          readIdentity(dataLayout({ dataDir: path.join(directory, name), walDir: undefined }).identity);
        const { clusterId, compactsByDefault } = identityOf("alone") ?? assert.fail("there is no identity");
        assert.equal(compactsByDefault, true);
        assert.equal(identityOf("restored")?.restoredFrom, clusterId);
      });
    }

    if (exported !== undefined) {
      test("an export file is imported in full, and exporting the keys again produces the same file", async (t) => {
        const member = await start(t, "imported", identityFlags("first"));
        await member.ready();
        const flags = [`--endpoints=${member.clientUrl}`, "--command-timeout=100s"];
        run("import", "export.jsonl", ...flags);
        await using client = new Client({ endpoints: [member.clientUrl] });
        assert.deepEqual(await listKeyBytes(client), exported);
        assert.equal(run("export", ...flags), readFileSync(path.join(directory, "export.jsonl"), "utf8"));
      });
    }

    if (barredLeases !== undefined) {
      cpSync(path.join(directory, "alone"), path.join(directory, "barred"), { recursive: true });
      // An expired block is removed only when another lease ID is blocked, so the fixture's age doesn't matter.
      test("a put cannot grant a lease ID that the release blocked from reuse", async (t) => {
        const member = await start(t, "barred", identityFlags("first"));
        await member.ready();
        const root = await signIn(member, "root");
        for (const id of barredLeases) await assert.rejects(post(member, grantingPut(id), root), /lease not found/);
        await post(member, grantingPut("9000"), root);
      });
    }

    if (repairs !== undefined) {
      const { keys, formerIds, recordedAtMs } = repairs;
      const flags = ["--name=m3", `--initial-advertise-peer-urls=${repairPeerUrl(2)}`];

      test("a member with a diverged log waits, and --force-new-cluster recovers its data", async (t) => {
        const member = await start(t, "forked", flags);
        await eventually("the member waits", async () =>
          assert.match(await fetchText(member, "/metrics"), /^keelson_member_waiting\{cause="forked"\} 1$/m),
        );
        await assert.rejects(post(member, READ));
        await member.kill();
        member.addFlags("--force-new-cluster");
        member.start();
        await member.ready();
        await assertCurrentAnswers(member, [{ ...READ_ALL, response: keys.forked }]);
      });

      test("a repaired member remembers its former ids, and its repair counts for one day", () => {
        const layout = dataLayout({ dataDir: path.join(directory, "repaired"), walDir: undefined });
        const ids = readIdentity(layout.identity)?.formerIds?.map((id) => id.toString(16));
        assert.deepEqual(ids, [formerIds.forked, formerIds.damaged, formerIds.removed]);
        assert.equal(recentRepairs(layout, recordedAtMs, NODE_FILES).length, 1);
        assert.equal(recentRepairs(layout, recordedAtMs + DAY_MS, NODE_FILES).length, 0);
      });

      test("a repaired member has its data, and --max-moved-aside keeps the diverged and corrupt copies", async (t) => {
        const copies = () => globSync("member.*", { cwd: path.join(directory, "repaired") }).sort();
        const kept = [`member.forked-${formerIds.forked}`, `member.removed-${formerIds.damaged}`];
        assert.deepEqual(copies(), [...kept, `member.removed-${formerIds.removed}`].sort());
        const member = await start(t, "repaired", [...flags, "--force-new-cluster", "--max-moved-aside=0"]);
        await member.ready();
        await assertCurrentAnswers(member, [{ ...READ_ALL, response: keys.repaired }]);
        await eventually("only the removed member's copy is deleted", () => assert.deepEqual(copies(), kept));
      });
    }

    test("traces recorded by the release load and get the same checker verdicts", () => {
      const traces = Object.keys(answers.traces);
      const checked = run("check", "--json", ...traces)
        .trimEnd()
        .split("\n")
        .map((line) => JSON.parse(line));
      const verdicts = checked.map(({ file, verdict, operations }) => [file, { verdict, operations }]);
      assert.deepEqual(Object.fromEntries(verdicts), answers.traces);
      for (const trace of traces) assert.match(run("trace", "stats", trace), /events/);
    });

    test("the release's scenario files replay with their expected outcomes", () => {
      const scenarios = globSync("scenarios/*.scenario", { cwd: directory });
      assert.notEqual(scenarios.length, 0);
      run("replay", "--quiet", ...scenarios);
    });

    test("the log and replica state of a stored course run can be read", () => {
      assert.match(run("course", "log", COURSE_RUN), /0000/);
      const state = new StateFile(path.join(directory, COURSE_RUN, "state", "0000"));
      assert.equal(outlineOf(state), answers.courseState);
    });

    if (answers.embedded !== undefined) {
      cpSync(path.join(directory, "embedded"), path.join(directory, "growing"), { recursive: true });
      test("an embedded directory has its keys, and its finished job doesn't run again", async () => {
        await using db = await open({ dir: path.join(directory, "embedded") });
        await eventually("the store is converted", () => hasOnlySqlite(path.join(directory, "embedded")));
        assert.deepEqual(await listKeys(db), answers.embedded);
        await db.once("job", () => assert.fail("the job ran again"));
      });

      test("an embedded directory grows into a cluster at its first start", async (t) => {
        t.mock.method(console, "error", () => undefined);
        const [a = "", b = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
        const options = { cluster: { a, b }, secret: "s".repeat(32) };
        await using _grown = await open({ ...options, name: "a", dir: path.join(directory, "growing") });
        await using joined = await open({ ...options, name: "b" });
        await joined.ready();
        assert.deepEqual(await listKeys(joined), answers.embedded);
      });
    }

    if (remainingLeaseSeconds !== undefined) {
      test("a lease in an embedded directory continues with its remaining TTL", async () => {
        await using db = await open({ dir: path.join(directory, "lease-times") });
        const { lease } = (await db.getKey("leased")) ?? assert.fail("the lease has expired");
        const { ttlSeconds } = await db.leaseTime(lease);
        const elapsedSeconds = remainingLeaseSeconds - ttlSeconds;
        // No test runs for longer than 300 s.
        assert.ok(elapsedSeconds >= 0 && elapsedSeconds < 300, `${ttlSeconds} of ${remainingLeaseSeconds} s remain`);
      });
    }

    if (answers.shards !== undefined) {
      test("stored shard reports merge to the same results", () => {
        assert.deepEqual(mergeShards({ checkout: ROOT, directory }), answers.shards);
      });
    }

    if (existsSync(path.join(directory, "steps.json"))) {
      test("a stored course step run opens, and the current report format keeps all its fields", async () => {
        const reportIn = (file: string) => JSON.parse(readFileSync(path.join(directory, file), "utf8"));
        const stored = reportIn("steps.json");
        const stepRun: string = stored.steps[0].attempt.directory;
        assert.match(run("course", "log", stepRun), /0004/);
        assert.match(run("trace", "stats", path.join(stepRun, "trace.jsonl")), /events/);
        // The verdict doesn't matter here, so a busy machine can't fail the test.
        const flags = [`--replica=${path.join(ROOT, "3700kvstore")}`, "--report=json=today.json"];
        await runKeelson(["course", "steps", stored.steps[0].name, ...flags], { cwd: directory });
        const today = reportIn("today.json");
        assert.deepEqual([today.format, today.version], [stored.format, stored.version]);
        const fields = fieldsOf(today);
        assert.deepEqual(
          fieldsOf(stored).filter((field) => !fields.includes(field)),
          [],
        );
      });
    }

    if (tokens !== undefined) {
      test("a CA renews its certificates, and extends its revocation list", () => {
        run("cert", "renew", "certs/m1.crt");
        assert.match(run("cert", "show", "certs/m1.crt"), /127\.0\.0\.1/);
        assert.match(run("cert", "revoke", "certs/alice.crt"), /2 certificates/);
      });
    }
  });
}
