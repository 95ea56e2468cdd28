import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { ReplicatedMember } from "../../../src/db/member/index.ts";
import { leaderOf, put, started } from "../../db/replica/scenario.ts";

test("defragmentation waits for a long-running command and its commit, instead of finishing them synchronously", async () => {
  const cluster = started({ voters: 1, limits: { stepUnits: 400, commitRows: 20 } });
  const host = leaderOf(cluster);
  const { replica } = host;
  const { store } = replica.watchable;
  for (let at = 0; at < 300; at++) cluster.propose(host, put(`k${at}`, "v"));
  const everything = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };
  host.turn((_, now) => assert.ok("id" in replica.propose({ type: "delete-range", request: everything }, now)));
  while (store.phase !== "applying") cluster.run(1);

  const seen: boolean[] = [];
  const member = new ReplicatedMember(
    {
      clusterId: 1n,
      memberId: 1n,
      replica,
      clock: systemClock,
      engines: { sizes: () => ({ bytesOnDisk: 0, bytesInUse: 0 }), defragment: () => Promise.resolve() },
      peers: {
        activeForMs: () => undefined,
        askToTransfer: () => Promise.resolve("not-leader"),
        conflict: () => Promise.resolve(undefined),
      },
      loop: {
        isEnded: false,
        // The first event is the read index, the second the flush.
        handle: () => {
          seen.push(store.phase === "applying" || store.pendingWrites > 100);
          return undefined;
        },
      },
    },
    {
      name: "m1",
      advertiseClientUrls: [],
      electionTimeoutMs: 1000,
      quotaBytes: 0,
      initialClusterToken: "",
      strictReconfigCheck: true,
    },
  );
  const defragmented = member.maintenance.defragment();
  for (let turn = 0; turn < 20; turn++) await nextTurn();
  while (seen.length < 2) {
    cluster.run(1);
    await nextTurn();
  }
  await defragmented;
  member.stop();
  assert.deepEqual(seen, [true, false]);
});
