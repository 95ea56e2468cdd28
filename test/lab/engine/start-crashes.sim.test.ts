// Crashes the production startup code of a single-member cluster at every pair of points between its file changes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import {
  DATA_LAYOUT,
  flipBit,
  PeerNetwork,
  RunTimeline,
  runUntilDone,
  type ServerExit,
  VirtualFiles,
  VirtualNetwork,
  VirtualProcess,
  VirtualServer,
  VirtualTcp,
  virtualConfig,
} from "../../../src/lab/engine/index.ts";

const CHANGES_MAX = 14;
/** Each seed loses different unsynced data in a crash. */
const SEEDS = 6;

/**
 * Starts a member, and crashes it after `changes` file changes or once it is running. Returns the exit reason if the
 * server exited before the crash.
 */
async function start(
  disk: VirtualFiles,
  {
    seed,
    changes = Number.POSITIVE_INFINITY,
    isDamaged = false,
  }: { seed: string; changes?: number; isDamaged?: boolean },
): Promise<ServerExit | undefined> {
  const timeline = new RunTimeline(seed, undefined);
  const { incarnation } = new VirtualProcess(timeline, { name: "m1", kind: "member" });
  let left = changes;
  const server = new VirtualServer(incarnation, {
    config: virtualConfig("m1", { names: ["m1"], state: "new" }),
    api: undefined,
    secret: undefined,
    disk,
    isDamaged,
    pace: { randomSyncMs: () => 1, flushMs: 100, openingMsMax: 1 },
    peers: new PeerNetwork(new VirtualTcp(new VirtualNetwork(timeline))),
    transportJudge: undefined,
    probe: {
      changedFile() {
        if (--left === 0) incarnation.kill();
      },
    },
  });
  const exits: ServerExit[] = [];
  incarnation.deliver(() => server.run((why) => exits.push(why)));
  const isDone = () => exits.length > 0 || incarnation.isDead || server.member !== undefined;
  await runUntilDone(timeline, { isDone, limitMs: 1000, subject: "the start" });
  assert.equal(timeline.failure, undefined, `${seed}: ${timeline.failure?.error}`);
  incarnation.kill();
  disk.crash(timeline.random("crash"));
  return exits[0];
}

test("a member can start after any two crashes during its first startup", async () => {
  for (let first = 1; first <= CHANGES_MAX; first++)
    for (let second = 1; second <= CHANGES_MAX; second++)
      for (let seed = 1; seed <= SEEDS; seed++) {
        const disk = new VirtualFiles();
        for (const [life, changes] of [first, second, Number.POSITIVE_INFINITY].entries())
          assert.ifError(
            await start(disk, { seed: `crashes at ${first} and ${second}, seed ${seed}, life ${life}`, changes }),
          );
      }
});

test("a corrupt WAL prevents startup, and fails the simulation unless the corruption was injected", async () => {
  const disk = new VirtualFiles();
  await start(disk, { seed: "sound" });
  flipBit(disk, DATA_LAYOUT.wal, new Prng("damage"));
  assert.match(String(await start(disk, { seed: "expected", isDamaged: true })), /1\.wal: .* nothing was changed/);
  await assert.rejects(start(disk, { seed: "unexpected" }), /unexpected: CorruptionError/);
});
