// DiskSpace with a file system that responds to a query for its free space only when the test lets it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { leaderOf, put, started } from "../../../../test/db/replica/scenario.ts";
import type { FreeSpace } from "../ports.ts";
import { DiskSpace } from "./disk-space.ts";
import type { LoopAccess, SpaceParts } from "./parts.ts";

const MIB = 1024 * 1024;

function memberWith({ freeMib, limitsWrites = false }: { freeMib: number; limitsWrites?: boolean }) {
  const cluster = started({ voters: 1 });
  const host = leaderOf(cluster);
  const { replica } = host;
  const { store } = replica.watchable;
  const disk = { blockingQueries: 0, queries: [] as PromiseWithResolvers<FreeSpace>[] };
  const engines = {
    sizes: () => ({ bytesOnDisk: MIB, bytesInUse: MIB }),
    freeBytes() {
      disk.blockingQueries++;
      return freeMib * MIB;
    },
    freeSpace() {
      const query = Promise.withResolvers<FreeSpace>();
      disk.queries.push(query);
      return query.promise;
    },
  };
  const parts = {
    member: { replica, watchable: replica.watchable },
    replica,
    clock: { now: () => cluster.now, after: cluster.after.bind(cluster) },
    storage: { engines },
    signal: new AbortController().signal,
    handle: host.turn.bind(host),
  };
  const space = new DiskSpace(parts as unknown as SpaceParts & LoopAccess, { limitsWrites });
  const takeEffects = replica.takeEffects.bind(replica);
  replica.takeEffects = (now) => {
    const effects = takeEffects(now);
    space.check({ isAlarmed: false, isHolding: false });
    return effects;
  };
  const write = () => cluster.propose(host, put("key", "value"));
  const compact = (): void => {
    write();
    write();
    cluster.propose(host, { type: "compact", revision: store.revision });
  };
  const respond = async (result: FreeSpace | Error): Promise<void> => {
    const query = disk.queries.shift() ?? assert.fail("no query is pending");
    if (result instanceof Error) query.reject(result);
    else query.resolve(result);
    await Promise.allSettled([query.promise]);
    cluster.run(100);
  };
  return { cluster, replica, store, space, disk, write, compact, respond };
}

const free = (mib: number): FreeSpace => ({ freeBytes: mib * MIB, usableBytes: mib * MIB });

for (const limitsWrites of [false, true]) {
  test(`with ample space, a hung query stops neither writes nor compactions (limitsWrites: ${limitsWrites})`, () => {
    const { cluster, store, space, disk, compact } = memberWith({ freeMib: 1000, limitsWrites });
    for (let round = 0; round < 3; round++) {
      compact();
      cluster.run(2000);
      assert.deepEqual([store.compaction, space.isBusy(100)], ["done", false]);
    }
    assert.deepEqual([disk.blockingQueries, disk.queries.length], [1, 1]);
  });
}

test("a compaction does not rely on a measurement that started before it", async () => {
  const { cluster, store, write, compact, respond } = memberWith({ freeMib: 100 });
  write();
  cluster.run(2000);
  compact();
  await respond(free(100));
  await respond(free(0));
  cluster.run(2000);
  assert.equal(store.operations.compacted, 0);
  await respond(free(100));
  assert.equal(store.compaction, "done");
});

for (const [name, result] of [
  ["has only root's reserved blocks", { freeBytes: 0, usableBytes: 100 * MIB }],
  ["has only blocks that not even root can write", { freeBytes: 0, usableBytes: 16 * MIB, writableBytes: 0 }],
  ["stops reporting figures", free(Number.POSITIVE_INFINITY)],
  ["fails the query", Object.assign(new Error("ENOSYS"), { code: "ENOSYS", errno: -38, syscall: "statfs" })],
] as const) {
  test(`a compaction finishes if the file system ${name}`, async () => {
    const { store, compact, respond } = memberWith({ freeMib: 0 });
    compact();
    await respond(result);
    assert.equal(store.compaction, "done");
  });
}

test("a full disk rejects writes only with compaction under pressure", () => {
  assert.equal(memberWith({ freeMib: 0 }).replica.space.hasSpace(1), true);
  assert.equal(memberWith({ freeMib: 0, limitsWrites: true }).replica.space.hasSpace(1), false);
});

test("after a slow query, the first write to an idle member with little space waits without blocking", async () => {
  const { cluster, space, disk, write, respond } = memberWith({ freeMib: 100, limitsWrites: true });
  write();
  cluster.run(3000);
  await respond(free(100));
  cluster.run(3000);
  assert.equal(space.isBusy(1), true);
  await respond(free(100));
  assert.deepEqual([space.isBusy(1), disk.blockingQueries], [false, 1]);
});

test("a small compaction finishes with less than 1 MiB free, if writes are not limited", async () => {
  const { store, compact, respond } = memberWith({ freeMib: 0.5 });
  compact();
  await respond(free(0.5));
  assert.equal(store.compaction, "done");
});
