// Simulates a power failure before every disk operation of a random WAL workload, with every pattern of lost unsynced
// writes. Recovery must return everything that was acknowledged, and nothing that was never written.
import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "../../../src/base/index.ts";
import type { DiskOperation } from "../../../src/db/wal/index.ts";
import { CRASH_CLASSES, type CrashClass, CrashDisk } from "../../../src/lab/simulator/index.ts";
import { checkRecovery, WalRun } from "./wal-run.ts";
import { OPTIONS, openOn } from "./workload.ts";

const SEED = process.env["KEELSON_SEED"] ?? "crash-1";
const REPLAY = `replay: KEELSON_SEED=${SEED} npm test -- wal/crash`;

test("the WAL loses no acknowledged write in a crash between any two disk operations", () => {
  const counts = { boundaries: 0, crashes: 0, torn: 0, snapshots: 0, again: 0, recycled: 0 };
  const walRun = new WalRun(new CrashDisk(), {
    prng: new Prng(`${SEED}/life`),
    atBoundary: (walRun, next) => {
      counts.boundaries++;
      if (next?.type === "rename" && next.from.endsWith(".wal")) counts.recycled++;
      for (const kind of CRASH_CLASSES) {
        const prng = new Prng(`${SEED}/${counts.boundaries}/${kind}`);
        const recovered = crashAndCheck(walRun, { kind, prng, next });
        counts.crashes++;
        if (recovered.tornBytes > 0) counts.torn++;
        if (recovered.snapshot !== undefined) counts.snapshots++;
        counts.again += recovered.again;
      }
    },
  });
  walRun.open();
  for (let step = 1; step <= 200; step++) {
    walRun.step();
    if (step % 20 !== 0) continue;
    walRun.close();
    openOn(walRun.disk.crashed("nothing", new Prng(SEED)), ({ type }) => assert.notEqual(type, "create", REPLAY));
    walRun.open();
  }
  assert(counts.boundaries > 500, `only ${counts.boundaries} boundaries`);
  assert(counts.recycled > 0, "no segment was recycled");
  assert(counts.torn > 100 && counts.snapshots > 1000 && counts.again > 1000, JSON.stringify(counts));
});

/** Crashes a copy of the disk and checks recovery, including after a second crash at each step of the repair. */
function crashAndCheck(
  walRun: WalRun,
  { kind, prng, next }: { kind: CrashClass; prng: Prng; next: DiskOperation | undefined },
) {
  const { expectation } = walRun;
  const where = `crash (${kind}) before ${next === undefined ? "the next work" : JSON.stringify({ ...next, bytes: 0 })}; ${REPLAY}`;
  try {
    const disk = walRun.disk.crashed(kind, prng);
    let again = 0;
    const { recovered } = openOn(disk, (operation) => {
      again++;
      const { recovered } = openOn(disk.crashed(prng.pick(CRASH_CLASSES), prng), () => undefined);
      checkRecovery(recovered, expectation);
      disk.run(operation);
    });
    checkRecovery(recovered, expectation);
    // The repair must be durable, so a second recovery finds no torn write.
    const { recovered: second, wal } = openOn(disk.crashed("nothing", prng), (operation) => disk.run(operation));
    checkRecovery(second, expectation);
    assert.equal(second.tornBytes, 0);
    assert(wal.lastIndex >= (second.entries.at(-1)?.index ?? 0));
    return { ...recovered, again };
  } catch (error) {
    throw new Error(`${where}: ${error instanceof Error ? error.message.slice(0, 3000) : error}`, { cause: error });
  }
}

test("the WAL opens after a crash at any point during its creation", () => {
  for (const kind of CRASH_CLASSES) {
    const disk = new CrashDisk();
    openOn(disk, (operation) => {
      const { recovered } = openOn(disk.crashed(kind, new Prng(kind)), () => undefined);
      assert.equal(recovered.entries.length, 0);
      disk.run(operation);
    });
    const { recovered } = openOn(disk.crashed("nothing", new Prng(kind)), () => undefined, { ...OPTIONS, nonce: 8 });
    assert.equal(recovered.created, false);
  }
});
