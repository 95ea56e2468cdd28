// Tests the web UI's headline, value diffs and key tree without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ListedMember, RoleChange } from "../../src/server/ui/status.ts";
import { bytesOf, prefixEnd } from "../../web/cluster/bytes.ts";
import { ClusterState } from "../../web/cluster/cluster-state.ts";
import { headlineOf } from "../../web/cluster/headline.ts";
import { changesBetween } from "../../web/cluster/keys/difference.ts";
import { readLevel } from "../../web/cluster/keys/key-tree.ts";
import { mayChange, mayReadPrefix, permittedKeys } from "../../web/cluster/keys/rights.ts";
import type { KeyValue, MemberCalls, RangeQuery } from "../../web/cluster/member-calls.ts";
import { aggregateBins } from "../../web/cluster/members/bins.ts";
import { lanesOf, leaderGapsOf } from "../../web/cluster/members/lanes.ts";

/** "L" is a leader, "F" a follower, "l" a learner, and "-" is unreachable. */
function statesOf(members: string): readonly ListedMember[] {
  return Array.from(members, (letter, place): ListedMember => {
    const role: RoleChange["role"] = letter === "L" ? "leader" : "follower";
    const figures = {
      now: 0,
      run: "",
      standing: { at: 0, role, term: 1 },
      commitIndex: 5,
      appliedIndex: 5,
      lastIndex: 5,
      revision: 1,
      compactRevision: -1,
      keys: 0,
      databaseBytes: 0,
      quotaBytes: 0,
      alarms: [],
      seconds: [],
      standings: [{ at: -1, role, term: 1 }],
      links: [],
    };
    const urls = { clientUrls: [], peerUrls: [] };
    const name = `m${place + 1}`;
    return { id: name, name, ...urls, isLearner: letter === "l", isUp: letter !== "-", figures };
  });
}

function said(members: string): string {
  return headlineOf(statesOf(members), { pauses: [], now: 0 }).first;
}

/** From this second on, a member knew this term and leader. */
type Standing = readonly [second: number, term: number, leader?: string];

interface Report {
  readonly standings: readonly Standing[];
  /** The second in which the member lost its link to m2. */
  readonly lostM2?: number;
}

/** Adds a response to the state. A member without a report is down. */
function poll(state: ClusterState, second: number, reports: readonly (Report | undefined)[]): void {
  const members = statesOf("FFF").map(({ figures, ...member }, place): ListedMember => {
    const report = reports[place];
    if (report === undefined || figures === undefined) return { ...member, isUp: false };
    const standings = report.standings.map(([at, term, leader]): RoleChange => {
      return { at: at * 1000, term, leader, role: leader === member.id ? "leader" : "follower" };
    });
    const links = report.lostM2 === undefined ? [] : [{ at: report.lostM2 * 1000, member: "m2", isConnected: false }];
    const standing = standings.at(-1) ?? assert.fail();
    return {
      ...member,
      figures: { ...figures, now: second * 1000, run: `${standings[0]?.at}`, standing, standings, links },
    };
  });
  state.add({ self: "m1", isWritable: true, hasGateway: true, members }, second * 1000);
}

/** A page that was last visible at 1 s, when m2 was the leader. */
function seenOnce(): ClusterState {
  const state = new ClusterState();
  const report: Report = { standings: [[0, 1, "m2"]] };
  poll(state, 1, [report, report, report]);
  return state;
}

test("losing contact with the member that serves the page is not shown as a time without a leader", () => {
  const state = seenOnce();
  state.markOutdated();
  assert.deepEqual(leaderGapsOf(state, 5000), []);
});

test("a leader that died unobserved led for as long as the others followed it", () => {
  const state = seenOnce();
  // biome-ignore format: one line per record
  const report: Report = { standings: [[0, 1, "m2"], [90, 1], [90.5, 2, "m3"]], lostM2: 91 };
  poll(state, 100, [report, undefined, report]);
  assert.deepEqual(leaderGapsOf(state, 100_000), [{ from: 90_000, to: 90_500, before: "m2", after: "m3", term: 2 }]);
  const lane = lanesOf(state, 100_000).get("m2") ?? [];
  assert.equal(lane.findLast(({ role }) => role === "leader")?.to, 90_000);
  assert.equal(lane.find(({ role }) => role === "dead")?.from, 91_000);
  // The bins are 2 s long, and the requests that m2 served are unknown.
  const { bins } = aggregateBins(state, 100_000);
  assert.deepEqual([bins.at(-20)?.isPartial, bins.at(-2)?.isPartial], [true, false]);
});

test("a period that no member has on record is unknown, and not an outage", () => {
  const state = seenOnce();
  // biome-ignore format: one line per record
  const restarted: Report = { standings: [[95, 4], [96, 5, "m2"]] };
  poll(state, 100, [restarted, restarted, restarted]);
  const pauses = leaderGapsOf(state, 100_000);
  assert.deepEqual(pauses, []);
  assert.equal(headlineOf(state.members, { pauses, now: 100_000 }).second, "m2 is the leader.");
  for (const lane of lanesOf(state, 100_000).values())
    assert.ok(lane.every(({ from, to }) => to <= 1000 || from >= 95_000));
});

test("a member without a quorum does not claim that the others have no leader", () => {
  const state = seenOnce();
  // biome-ignore format: one line per record
  const report: Report = { standings: [[0, 1, "m2"], [2, 1]] };
  poll(state, 10, [report]);
  assert.deepEqual(leaderGapsOf(state, 10_000), []);
  poll(state, 11, [report, undefined, report]);
  assert.deepEqual(
    leaderGapsOf(state, 11_000).map(({ from, to }) => [from, to]),
    [[2000, 11_000]],
  );
});

test("a voter that was just added is to be started, not replaced", () => {
  const members = statesOf("LFF-").map((member) => (member.isUp ? member : { ...member, name: "" }));
  const { first, second } = headlineOf(members, { pauses: [], now: 0 });
  assert.match(`${first} ${second}`, /^The new member has not started yet\..* Start the new member\./);
});

test("the headline says how many more failures the cluster tolerates", () => {
  assert.equal(said("LFF"), "All 3 members are up. The cluster tolerates one failure.");
  assert.equal(said("LFFFF"), "All 5 members are up. The cluster tolerates two failures.");
  assert.equal(said("LF-"), "m3 is not responding. Writes still succeed, but one more failure would stop them.");
  assert.equal(said("LFFF-"), "m5 is not responding. Writes still succeed, and the cluster now tolerates one failure.");
  assert.equal(said("F--"), "m2 and m3 are not responding. This member cannot accept writes.");
  assert.equal(said("FF-"), "m3 is not responding. Writes wait until a new leader is elected.");
  assert.equal(said("FFF"), "The cluster has no leader. Writes wait for an election.");
  assert.equal(said("LF"), "Both members are up. The cluster cannot tolerate a failure.");
  assert.equal(said("L"), "The only member is up. The cluster cannot tolerate a failure.");
  assert.equal(said("LFFl"), "All 3 members are up. The cluster tolerates one failure.");
});

test("changesBetween reports the changed JSON fields, or the changed part of a text", () => {
  const changes = (before: string | undefined, after: string) =>
    changesBetween(before === undefined ? undefined : bytesOf(before), bytesOf(after));
  assert.deepEqual(changes('{"a":1,"b":{"c":2},"d":3}', '{"a":1,"b":{"c":5},"e":4}'), [
    { field: "b.c", before: "2", after: "5" },
    { field: "d", before: "3" },
    { field: "e", after: "4" },
  ]);
  assert.deepEqual(changes("on", "off"), [{ field: "", before: "on", after: "off" }]);
  const text = "a long line of text that says little, ";
  assert.deepEqual(changes(`${text}one more time`, `${text}two more time`), [
    { field: "", before: bytesOf("…le, one mor…"), after: bytesOf("…le, two mor…") },
  ]);
  assert.deepEqual(changes("\u{1f6a2}", "\u{1f6a3}"), [
    { field: "", before: bytesOf("\u{1f6a2}"), after: bytesOf("\u{1f6a3}") },
  ]);
  assert.deepEqual(changesBetween("\x89\x50", "\x89\x50\x4e"), [{ field: "", before: "\x89P", after: "\x89PN" }]);
  assert.deepEqual(changes("same", "same"), []);
});

/** A fake in-memory store that counts the keys that it returns. */
function store(keys: readonly string[]): { readonly calls: MemberCalls; read: number } {
  const sorted = keys.toSorted();
  const counted = {
    read: 0,
    calls: {
      range: async ({ from, to, limit = Number.POSITIVE_INFINITY, countOnly = false }: RangeQuery) => {
        const found = sorted.filter((key) =>
          to === undefined ? key === from : key >= from && (to === "\0" || key < to),
        );
        const kvs = countOnly ? [] : found.slice(0, limit);
        counted.read += kvs.length;
        const kvOf = (key: string): KeyValue => ({
          key,
          value: "v",
          createRevision: 1,
          modRevision: 1,
          version: 1,
          lease: "0",
        });
        return { kvs: kvs.map(kvOf), count: found.length, revision: 1 };
      },
    } as unknown as MemberCalls,
  };
  return counted;
}

test("the key tree collapses large groups, and loads about 100 rows at a time", async () => {
  const many = Array.from({ length: 5000 }, (_, number) => `carts/${number}`);
  const flat = Array.from({ length: 300 }, (_, number) => `metric-${String(number).padStart(3, "0")}`);
  const counted = store([...many, "config/a", "config/b", "alone", "dir/", ...flat]);
  const { calls } = counted;
  const top = await readLevel(calls, "");
  const rows = top.rows.map((row) => (row.type === "group" ? `${row.prefix} ${row.count}` : row.key));
  assert.deepEqual(rows.slice(0, 5), ["alone", "carts/ 5000", "config/ 2", "dir/", "metric-000"]);
  assert.ok(top.rows.length >= 100 && top.rows.length < 300);
  assert.equal(top.remaining, 5304 - 5004 - (top.rows.length - 4));
  assert.ok(counted.read < 1000);
  const inside = await readLevel(calls, "config/");
  assert.deepEqual([inside.rows.length, inside.next], [2, undefined]);
  const all = await readLevel(calls, "", 400);
  assert.deepEqual([all.rows.length, all.remaining], [304, 0]);
});

test("a restricted user's key tree contains exactly the permitted keys", async () => {
  const many = Array.from({ length: 150 }, (_, number) => `b/${100 + number}`);
  const read = [
    { from: "a/one", end: "a/one\0" },
    { from: "b/110", end: "b/240" },
    { from: "y", end: "\uffff" },
  ];
  const rights = { isRoot: false, read, write: [{ from: "a/", end: "a0" }] };
  const keys = permittedKeys(store(["a/one", "a/two", ...many, "c", "z"]).calls, rights);
  const top = await readLevel(keys, "");
  const rows = top.rows.map((row) => (row.type === "group" ? `${row.prefix} ${row.count}` : row.key));
  assert.deepEqual([top.count, rows], [132, ["a/one", "b/ 130", "z"]]);
  assert.equal((await readLevel(keys, "b/", 200)).rows.length, 130);
  assert.deepEqual(
    ["a/one", "a/two", "z"].map((key) => mayChange(rights, key)),
    [true, false, false],
  );
  assert.deepEqual(
    ["", "b/", "b/12", "z"].map((prefix) => mayReadPrefix(rights, prefix)),
    [false, false, true, true],
  );
});

test("endOf returns the exclusive range end for a prefix", () => {
  assert.deepEqual([prefixEnd("a"), prefixEnd("a\xff"), prefixEnd("\xff"), prefixEnd("")], ["b", "b", "\0", "\0"]);
});
