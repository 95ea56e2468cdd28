// Tests the web UI's headline, value diffs and key tree without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RoleChange } from "../../src/server/ui/status.ts";
import { bytesOf, prefixEnd } from "../../web/cluster/bytes.ts";
import { ClusterState, type MemberState } from "../../web/cluster/cluster-state.ts";
import { headlineOf } from "../../web/cluster/headline.ts";
import { changesBetween } from "../../web/cluster/keys/difference.ts";
import { readLevel } from "../../web/cluster/keys/key-tree.ts";
import { mayChange, mayReadPrefix, permittedKeys } from "../../web/cluster/keys/rights.ts";
import type { KeyValue, MemberCalls, RangeQuery } from "../../web/cluster/member-calls.ts";
import { leaderGapsOf } from "../../web/cluster/members/lanes.ts";

/** "L" is a leader, "F" a follower, "l" a learner, and "-" is unreachable. */
function statesOf(members: string): readonly MemberState[] {
  return Array.from(members, (letter, place): MemberState => {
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
    return { id: name, name, ...urls, isLearner: letter === "l", isUp: letter !== "-", figures, heardAt: 0 };
  });
}

function said(members: string): string {
  return headlineOf(statesOf(members), { pauses: [], now: 0 }).first;
}

test("losing contact with the leader that serves the page is not shown as a time without a leader", () => {
  const state = new ClusterState();
  state.add({ self: "m1", isWritable: true, hasGateway: true, members: statesOf("LFF") }, 0);
  state.markOutdated();
  assert.deepEqual(leaderGapsOf(state, 5000), []);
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
