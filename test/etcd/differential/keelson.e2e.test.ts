// Runs the differential tester against etcd and Keelson, and expects no differences.
import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithout } from "../../support/system-programs.ts";
import { runCampaign, seedsFrom, withPair } from "./campaign.ts";
import { EXCEPTIONS } from "./exceptions.ts";
import type { Side } from "./side.ts";
import { BEFORE_UNCHECKED, UNCHECKED } from "./unchecked.ts";
import { runUserSequence } from "./user-run.ts";

const skip = skipWithout("etcd");
const first = Number(process.env["KEELSON_SEED"] ?? 1);

test("Keelson and etcd respond identically to random KV, lease and watch sequences", { skip }, async (t) => {
  const result = await runCampaign({ left: "etcd", right: "keelson", seeds: seedsFrom(first, 30) });
  t.diagnostic(result.summary);
  assert.equal(result.reports.length, 0, result.reports.join("\n"));
});

test("Keelson and etcd followers respond identically to random sequences", { skip }, async (t) => {
  const result = await runCampaign({ left: "etcd", right: "keelson", size: 3, seeds: seedsFrom(first + 1000, 10) });
  t.diagnostic(result.summary);
  assert.equal(result.reports.length, 0, result.reports.join("\n"));
});

test("Keelson and etcd make the same authorization decisions on random sequences", { skip }, async (t) => {
  const result = await runCampaign({ left: "etcd", right: "keelson", about: "users", seeds: seedsFrom(first, 10) });
  t.diagnostic(result.summary);
  assert.equal(result.reports.length, 0, result.reports.join("\n"));
});

test("Keelson's JSON gateway with JWTs makes the same authorization decisions as etcd", { skip }, async (t) => {
  const options = { left: "etcd", right: "keelson", about: "users", gateway: true } as const;
  const result = await runCampaign({ ...options, seeds: seedsFrom(first + 500, 5) });
  t.diagnostic(result.summary);
  assert.equal(result.reports.length, 0, result.reports.join("\n"));
});

test("Keelson rejects the unauthorized requests that etcd 3.4.23 fails to check", { skip }, async () => {
  const sequence = [...BEFORE_UNCHECKED, ...UNCHECKED.map(({ operation }) => operation)];
  const { difference } = await withPair({ left: "etcd", right: "keelson" }, (pair) => runUserSequence(pair, sequence));
  assert.equal(difference, undefined);
});

test("each intentional difference from etcd behaves as exceptions.ts describes", { skip }, async () => {
  for (const exception of EXCEPTIONS) {
    const answers = await withPair({ left: "etcd", right: "keelson" }, async ({ left, right }) => {
      const say = async (side: Side): Promise<string> => {
        await side.recover();
        await side.mustCall("Put", { key: "present", value: "x" });
        const said = await side.run(exception.operation);
        return typeof said["failure"] === "string" ? said["failure"] : "accepted";
      };
      return { etcd: await say(left), ours: await say(right) };
    });
    const { name, etcd, ours } = exception;
    assert.equal(answers.ours, ours, name);
    if (etcd === undefined) assert.match(answers.etcd, /no answer from the server/, name);
    else assert.equal(answers.etcd, etcd, name);
  }
});

test("a key that one revision deleted and put again survives a compaction at that revision", { skip }, async () => {
  const { kvs } = await withPair({ left: "etcd", right: "keelson" }, async ({ right }) => {
    await right.recover();
    await right.mustCall("Put", { key: "a", value: "old" });
    await right.mustCall("Txn", {
      success: [{ request_delete_range: { key: "a", range_end: "\0" } }, { request_put: { key: "a", value: "new" } }],
    });
    await right.mustCall("Compact", { revision: 3, physical: true });
    return right.mustCall("Range", { key: "a" });
  });
  assert.deepEqual(kvs, [{ key: "a", value: "new", create_revision: 3, mod_revision: 3, version: 1 }]);
});
