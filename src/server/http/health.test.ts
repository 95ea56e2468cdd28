import assert from "node:assert/strict";
import { test } from "node:test";
import type { Alarm } from "../../db/replica/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { type CheckedMember, health, probe } from "./health.ts";

function member(
  state: { alarms?: Alarm[]; leader?: bigint; isLearner?: boolean; reads?: boolean; isCatchingUp?: boolean } = {},
): CheckedMember {
  const { alarms = [], leader = 1n, isLearner = false, reads = true, isCatchingUp = false } = state;
  return {
    alarms: { list: () => alarms },
    linearize: () =>
      reads ? Promise.resolve() : Promise.reject(new RpcError("unavailable", "etcdserver: request timed out")),
    memberId: 2n,
    leader,
    isLearner,
    isCatchingUp,
    disk: { trouble: undefined },
    isPublishing: false,
    awaitCatchUp: () => Promise.resolve(),
  };
}

const query = (text: string): URLSearchParams => new URLSearchParams(text);
const noSpace: Alarm = { memberId: 1n, type: "nospace" };

test("/health returns 200 when healthy, and 503 with a reason otherwise", async () => {
  const well = await health(member(), query(""));
  assert.deepEqual([well.status, well.body], [200, '{"health":"true","reason":""}']);
  const reasonOf = async (ill: CheckedMember, text = ""): Promise<unknown> => {
    const { status, body } = await health(ill, query(text));
    assert.equal(status, 503);
    return JSON.parse(body);
  };
  assert.deepEqual(await reasonOf(member({ alarms: [noSpace] })), { health: "false", reason: "ALARM NOSPACE" });
  assert.deepEqual(
    await reasonOf(member({ alarms: [noSpace, { memberId: 1n, type: "corrupt" }] }), "exclude=NOSPACE"),
    {
      health: "false",
      reason: "ALARM CORRUPT",
    },
  );
  assert.deepEqual(await reasonOf(member({ leader: 0n })), { health: "false", reason: "RAFT NO LEADER" });
  assert.deepEqual(await reasonOf(member({ reads: false })), {
    health: "false",
    reason: "RANGE ERROR:etcdserver: request timed out",
  });
});

test("/health can exclude an alarm, and serializable=true checks only the local member", async () => {
  assert.equal((await health(member({ alarms: [noSpace] }), query("exclude=NOSPACE"))).status, 200);
  assert.equal((await health(member({ leader: 0n, reads: false }), query("serializable=true"))).status, 200);
});

test("/livez and /readyz list their checks, and serve each check at its own path", async () => {
  const ill = member({ reads: false, isLearner: true });
  const body = async (checked: CheckedMember, path: string, text = ""): Promise<[number, string]> => {
    const answer = await probe(checked, { path, query: query(text) });
    return [answer?.status ?? 404, answer?.body ?? ""];
  };
  assert.deepEqual(await body(member(), "/readyz"), [200, "ok\n"]);
  assert.deepEqual(await body(member(), "/livez", "verbose"), [200, "[+]serializable_read ok\nok\n"]);
  assert.deepEqual(await body(ill, "/livez"), [200, "ok\n"], "the member is live although it is not ready");
  assert.deepEqual(await body(ill, "/readyz"), [
    503,
    "[+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: request timed out\n" +
      "[-]non_learner failed: not supported for learner\n",
  ]);
  assert.deepEqual(await body(ill, "/readyz", "exclude=linearizable_read&exclude=non_learner"), [200, "ok\n"]);
  assert.deepEqual(await body(ill, "/readyz/serializable_read"), [200, "ok\n"]);
  assert.deepEqual((await body(ill, "/readyz/non_learner"))[0], 503);
  assert.deepEqual((await body(ill, "/readyz/other"))[0], 404);
  assert.deepEqual((await body(ill, "/livez/non_learner"))[0], 404);
});

test("a member that has never caught up is alive, but neither healthy nor ready", async () => {
  const joining = member({ isCatchingUp: true });
  assert.equal((await probe(joining, { path: "/livez", query: query("") }))?.status, 200);
  assert.equal((await probe(joining, { path: "/readyz", query: query("") }))?.status, 503);
  assert.match((await health(joining, query(""))).body, /has not caught up/);
});

test("a member that has not published its client URLs is live, but neither healthy nor ready", async () => {
  const nameless = { ...member(), isPublishing: true };
  assert.match((await health(nameless, query(""))).body, /"false".*has not published its name and client URLs/);
  assert.equal((await probe(nameless, { path: "/readyz", query: query("") }))?.status, 503);
  assert.equal((await probe(nameless, { path: "/livez", query: query("") }))?.status, 200);
});

test("with CORRUPT excluded, only the member that the alarm names is unhealthy", async () => {
  const statusIfNamed = async (memberId: bigint) =>
    (await health(member({ alarms: [{ memberId, type: "corrupt" }] }), query("exclude=CORRUPT"))).status;
  assert.deepEqual(await Promise.all([0n, 1n, 2n].map(statusIfNamed)), [200, 200, 503]);
});
