// Tests the documented guarantees of `once`, `elect` and `live` about timing, outages and cancellation.
// locks.e2e.test.ts tests the underlying locks.
import assert from "node:assert/strict";
import { describe } from "node:test";
import { type LockOptions, RpcError, type Turn } from "../../../src/client/index.ts";
import { SERVERS } from "../imitate-etcd.ts";
import { holds } from "../suite/once.ts";
import { abortOf, assertTime, EXPIRY_SLACK_MS, gapsOf, testOnStage } from "./stage.ts";

const RAN = { ran: true, value: "result" };
const NOT_RUN = { ran: false };
const RERUN = { ifInterrupted: "rerun" } as const;

const job = (): string => "result";
const never = (): never => assert.fail("it must not run");

for (const ifInterrupted of ["skip", "rerun"] as const) {
  describe(`once, ${ifInterrupted}`, () => {
    for (const server of SERVERS) {
      testOnStage(`once keeps its key for keepSeconds, on ${server}`, async (stage) => {
        if (server === "etcd") stage.imitateEtcd();
        const { client } = stage.program();
        for (const signal of [undefined, new AbortController().signal]) {
          const options = { ifInterrupted, keepSeconds: 4.5, signal };
          assert.deepEqual(await client.once("k", job, options), RAN);
          await stage.sleep(4800);
          assert.deepEqual(await client.once("k", never, options), NOT_RUN);
          assertTime(await stage.timeOf(stage.untilKeys("k", 0)), 0, EXPIRY_SLACK_MS);
        }
        await client.once("k", job, { ifInterrupted });
        assert.equal(await stage.ttlOf("k"), 86_400);
      });
    }

    for (const method of ["Range", "Txn"]) {
      testOnStage(
        `once waits through an outage after its first ${method}, which doesn't shorten keepSeconds`,
        async (stage) => {
          const program = stage.program();
          program.afterNext(method, () => void stage.sleep(40_000).then(program.cutOff()));
          assert.deepEqual(await program.client.once("k", job, { ifInterrupted, keepSeconds: 100 }), RAN);
          const { ttlSeconds } = await stage.other.leaseTime((await stage.other.getKey("k"))?.lease ?? 0n);
          assert.ok(ttlSeconds >= 97, `${ttlSeconds} s are left`);
        },
      );
    }

    testOnStage(
      "once waits for an unreachable cluster, until its signal aborts or the client closes",
      async (stage) => {
        const program = stage.program();
        program.cutOff();
        const [cancel, reason] = [new AbortController(), new Error("enough")];
        const cancelled = assert.rejects(
          program.client.once("k", never, { ifInterrupted, signal: cancel.signal }),
          reason,
        );
        const closed = assert.rejects(program.client.once("k", never, { ifInterrupted }), { code: "cancelled" });
        await stage.sleep(60_000);
        cancel.abort(reason);
        assertTime(await stage.timeOf(cancelled), 0, 0);
        program.client.close();
        assertTime(await stage.timeOf(closed), 0, 0);
      },
    );

    testOnStage(
      "once keeps its key if the write's response is lost, and close() does not recreate a deleted key",
      async (stage) => {
        const program = stage.program();
        const loseAnswer = (): void => stage.loseNextResponse(program);
        if (ifInterrupted === "skip") program.afterNext("Range", loseAnswer);
        await program.client.once("k", () => ifInterrupted === "rerun" && loseAnswer(), { ifInterrupted });
        await stage.sleep(2000);
        assert.deepEqual([program.sockets.length, (await stage.other.delete("k")).deleted], [2, 1]);
        program.client.close();
        await stage.sleep(1000);
        assert.equal(await stage.other.getKey("k"), undefined);
      },
    );

    testOnStage("once skips the job if another caller claims the key after its first read", async (stage) => {
      const program = stage.program();
      program.afterNext("Range", () => stage.other.once("k", job, { ifInterrupted, keepSeconds: 50 }));
      assert.deepEqual(await program.client.once("k", never, { ifInterrupted }), NOT_RUN);
      assert.equal(await stage.ttlOf("k"), 50);
      program.takeRequests();
      await program.client.once("k", never, { ifInterrupted });
      assert.deepEqual(program.takeRequests(), ["Range"]);
    });
  });
}

describe("once, skip", () => {
  testOnStage("a cancelled once waits at most 1 s for the cluster, and deletes its claim later", async (stage) => {
    for (const keepSeconds of [60, Number.POSITIVE_INFINITY]) {
      const program = stage.program();
      const [cancel, reason] = [new AbortController(), new Error("enough")];
      const reconnect = Promise.withResolvers<() => void>();
      stage.onNextWrite((apply) => apply().finally(() => reconnect.resolve(program.cutOff())));
      const rejected = assert.rejects(program.client.once("k", never, { keepSeconds, signal: cancel.signal }), reason);
      await reconnect.promise;
      cancel.abort(reason);
      assertTime(await stage.timeOf(rejected), 1000, 5);
      assert.equal((await stage.other.get("k")).count, 1);
      (await reconnect.promise)();
      assertTime(await stage.timeOf(stage.untilKeys("k", 0)), 0, 1000);
    }
  });

  for (const how of ["cancelled", "closed"]) {
    testOnStage(`a ${how} once call does not delete another caller's claim`, async (stage) => {
      const program = stage.program();
      const cancel = new AbortController();
      program.afterNext("Range", () => stage.other.once("k", job));
      program.afterNext("Txn", () => (how === "closed" ? program.client.close() : cancel.abort()));
      await assert.rejects(program.client.once("k", never, { signal: cancel.signal }), /aborted|closed/);
      await stage.sleep(1000);
      assert.deepEqual(await stage.other.once("k", never), NOT_RUN);
    });
  }

  for (const server of SERVERS) {
    testOnStage(`a once claim that arrives 59 s after its cancellation is rejected, on ${server}`, async (stage) => {
      if (server === "etcd") stage.imitateEtcd();
      const program = stage.program();
      const cancel = new AbortController();
      const late = Promise.withResolvers<() => Promise<unknown>>();
      const delayClaim = (): void =>
        stage.onNextWrite((apply) => {
          late.resolve(apply);
          cancel.abort(new Error("enough"));
          return new Promise(() => {});
        });
      program.afterNext(server === "Keelson" ? "Range" : "LeaseGrant", delayClaim);
      await assert.rejects(program.client.once("k", never, { signal: cancel.signal }), /enough/);
      await stage.sleep(59_000);
      await (await late.promise)();
      assert.deepEqual(await stage.other.once("k", job), RAN);
    });
  }

  testOnStage(
    "a once job's signal survives an outage and its key's expiry, but `held` becomes false on expiry",
    async (stage) => {
      const program = stage.program();
      const outlast = async ({ signal, held }: Turn): Promise<boolean[]> => {
        program.cutOff();
        await stage.sleep(19_000);
        const before = await holds(stage.other, held);
        await stage.sleep(2000);
        return [before, await holds(stage.other, held), signal.aborted];
      };
      const result = await program.client.once("k", outlast, { keepSeconds: 20, ttlSeconds: 2 });
      assert.deepEqual(result, { ran: true, value: [true, false, false] });
    },
  );

  testOnStage("closing the client keeps the once key of a job that has started", async (stage) => {
    const { client } = stage.program();
    await client.once("k", () => client.close());
    await stage.sleep(1000);
    assert.deepEqual(await stage.other.once("k", never), NOT_RUN);
  });
});

describe("once, rerun", () => {
  testOnStage(
    "keepSeconds counts from the end of the job, and other callers wait for the job to finish",
    async (stage) => {
      const options = { ...RERUN, keepSeconds: 10 };
      const first = stage.program().client.once("k", () => stage.sleep(40_000), options);
      await stage.sleep(1000);
      const second = stage.other.once("k", never, options);
      assertTime(await stage.timeOf(second), 39_000);
      assert.deepEqual([(await first).ran, await second], [true, NOT_RUN]);
      assertTime(await stage.timeOf(stage.untilKeys("k", 0)), 9850, EXPIRY_SLACK_MS);
    },
  );

  testOnStage(
    "a once job that finishes during an outage longer than the TTL is recorded later and not rerun",
    async (stage) => {
      const program = stage.program();
      let runs = 0;
      const cutOff = (): number => {
        void stage.sleep(40_000).then(program.cutOff());
        return ++runs;
      };
      assert.deepEqual(await program.client.once("k", cutOff, RERUN), { ran: true, value: 1 });
      assert.deepEqual([runs, await stage.other.once("k", never, RERUN)], [1, NOT_RUN]);
    },
  );

  testOnStage(
    "a once job that throws after losing its lock is rerun, unless another caller has finished it",
    async (stage) => {
      const { client } = stage.program();
      let runs = 0;
      const deposed = async ({ signal }: Turn): Promise<void> => {
        await Promise.all([abortOf(signal), stage.other.delete("k#once/", { prefix: true })]);
        if (++runs === 2) await stage.other.once("k", job, RERUN);
        throw new Error("stopped");
      };
      assert.deepEqual([await client.once("k", deposed, RERUN), runs], [NOT_RUN, 2]);
    },
  );

  testOnStage(
    "once does not start the job under a lock that expired while the key was being checked",
    async (stage) => {
      const program = stage.program();
      program.afterNext("Txn", () => program.afterNext("Range", () => stage.shiftWallClock(15_000)));
      const result = await program.client.once("k", ({ signal }) => signal.aborted, RERUN);
      assert.deepEqual(result, { ran: true, value: false });
    },
  );

  testOnStage(
    "after once is cancelled, recording the job and releasing the lock each take at most one timeout",
    async (stage) => {
      for (const [key, outageMs] of Object.entries({ recorded: 3000, abandoned: 60_000 })) {
        const program = stage.program({ requestTimeoutMs: 5000, dialTimeoutMs: 60_000 });
        const [cancel, reason] = [new AbortController(), new Error("enough")];
        const cancelInOutage = (): void => {
          void stage.sleep(outageMs).then(program.cutOff());
          void stage.sleep(1).then(() => cancel.abort(reason));
        };
        const beganMs = stage.nowMs;
        const call = program.client.once(key, cancelInOutage, { ...RERUN, signal: cancel.signal });
        await (key === "recorded" ? call : assert.rejects(call, reason));
        if (key === "recorded") assert.deepEqual(await stage.other.once(key, never, RERUN), NOT_RUN);
        else assert.deepEqual(gapsOf([beganMs, ...program.timesOf("LeaseRevoke"), stage.nowMs], 500), [5000, 5000]);
      }
    },
  );

  testOnStage(
    "a finished once job is not rerun if its lock is lost and writing its record is rejected",
    async (stage) => {
      let runs = 0;
      const deposed = async (): Promise<number> => {
        if (++runs > 1) return runs;
        stage.onNextWrite(async () => {
          await stage.other.delete("k#once/", { prefix: true });
          await stage.sleep(1000); // the client notices the loss
          throw new RpcError("resource-exhausted", "etcdserver: too many requests");
        });
        return runs;
      };
      assert.deepEqual(await stage.program().client.once("k", deposed, RERUN), { ran: true, value: 1 });
      assert.deepEqual(await stage.other.once("k", never, RERUN), NOT_RUN);
    },
  );
});

describe("elect", () => {
  testOnStage("elect keeps waiting while no endpoint can be reached, and then leads", async (stage) => {
    const program = stage.program();
    void stage.sleep(100_000).then(program.cutOff());
    assertTime(await stage.timeOf(program.client.elect("name", job)), 100_000, 2500);
  });

  testOnStage(
    "each elect term has the requested TTL and a higher revision, and starts after the previous callback",
    async (stage) => {
      const program = stage.program();
      const log: unknown[] = [];
      let lastRevision = 0;
      const duty = async ({ signal, revision }: Turn): Promise<void> => {
        log.push([await stage.ttlOf("name/"), revision > lastRevision, signal.aborted]);
        lastRevision = revision;
        if (log.length > 1) return;
        await stage.sleep(20_000).then(program.cutOff());
        await stage.sleep(20_000);
        log.push("the first ends");
        signal.throwIfAborted();
      };
      await program.client.elect("name", duty, { ttlSeconds: 4 });
      assert.deepEqual(log, [[4, true, false], "the first ends", [4, true, false]]);
    },
  );

  testOnStage(
    "a cancelled elect holds the lock until its callback settles, and rejects with the abort reason",
    async (stage) => {
      const [cancel, reason] = [new AbortController(), new Error("enough")];
      const stubborn = async (): Promise<void> => {
        cancel.abort(reason);
        await stage.sleep(40_000);
        throw new Error("own");
      };
      const rejected = assert.rejects(
        stage.program().client.elect("name", stubborn, { signal: cancel.signal }),
        reason,
      );
      await abortOf(cancel.signal);
      assertTime(await stage.timeOf(stage.other.elect("name", job)), 40_000);
      await rejected;
    },
  );

  testOnStage("elect resolves with the callback's result even if the release fails", async (stage) => {
    const program = stage.program();
    assert.equal(await program.client.elect("name", () => program.cutOff() && "result"), "result");
  });

  testOnStage(
    "elect does not start the callback if the lock has just expired or the call was cancelled",
    async (stage) => {
      const { client } = stage.program();
      const cancel = new AbortController();
      const lock = client.lock.bind(client);
      const interruptions = [() => stage.shiftWallClock(15_000), () => cancel.abort(new Error("enough"))];
      const interrupted = (name: string, options: LockOptions) => lock(name, options).finally(interruptions.shift());
      Object.assign(client, { lock: interrupted });
      let turns = 0;
      await assert.rejects(
        client.elect("name", () => turns++, { signal: cancel.signal }),
        /enough/,
      );
      assert.deepEqual([turns, await client.lockHolder("name")], [0, undefined]);
    },
  );
});

describe("live", () => {
  testOnStage(
    "a live map sees a change between its read and its watch, and ignores keys outside its prefix",
    async (stage) => {
      const program = stage.program();
      await stage.other.put("é/a", "1");
      program.afterNext("Range", () => stage.other.put("é/b", "2"));
      const map = await program.client.live("é/");
      const calls: unknown[] = [];
      const remove = map.onChange((keys) => calls.push([keys, map.revision]));
      for (const key of ["é0", "é", "é/a"]) await stage.other.put(key, "1");
      await stage.sleep(500);
      remove();
      await stage.other.delete("é/a");
      await stage.sleep(500);
      assert.deepEqual(calls, [
        [["b"], 3],
        [["a"], 6],
      ]);
      assert.deepEqual([[...map], map.revision], [[["b", "2"]], 7]);
    },
  );

  testOnStage("a live map keeps its content through a long outage, and then reports each revision", async (stage) => {
    const program = stage.program();
    await stage.other.put("p/a", "1");
    const map = await program.client.live("p/");
    const states: string[] = [];
    map.onChange(() => states.push(`${map.revision}: ${[...map].join(" ")}`));
    await stage.sleep(500);
    const reconnect = program.cutOff();
    for (const key of ["p/b", "p/a"]) await stage.other.put(key, "2");
    assertTime(await stage.timeOf(stage.until(() => !map.isConnected)), 0, 8000);
    await stage.sleep(60_000);
    assert.deepEqual([[...map], map.failed.aborted], [[["a", "1"]], false]);
    reconnect();
    assertTime(await stage.timeOf(stage.until(() => map.isConnected)), 0, 4000);
    await stage.sleep(500);
    assert.deepEqual(states, ["3: a,1 b,2", "4: a,2 b,2"]);
  });

  testOnStage("a live map catches up after an outage that blocks both its watch and its next read", async (stage) => {
    const program = stage.program();
    await stage.other.put("p/gone", "{");
    program.afterNext("Range", () => void stage.sleep(40_000).then(program.cutOff()));
    const map = await program.client.live("p/", { parse: JSON.parse });
    await stage.other.put("p/a", "1");
    await stage.other.delete("p/gone");
    await stage.sleep(39_000);
    assert.deepEqual([map.isConnected, [...map.invalid.keys()]], [false, ["gone"]]);
    await stage.until(() => map.get("a") === 1);
    assert.deepEqual([map.isConnected, map.invalid.size, map.revision], [true, 0, 4]);
  });

  testOnStage(
    "live does not retry its first read through an outage, and a disposed map sends no requests",
    async (stage) => {
      const program = stage.program();
      await (await program.client.live("p/"))[Symbol.asyncDispose]();
      program.cutOff();
      await assert.rejects(program.client.live("p/"), { name: "RpcError" });
      program.takeRequests();
      await stage.sleep(30_000);
      assert.deepEqual(program.takeRequests(), []);
    },
  );

  testOnStage("a live map is disconnected while it reloads, and reports no change if no key differs", async (stage) => {
    const program = stage.program();
    const map = await program.client.live("p/");
    const seen: unknown[] = [];
    map.onChange((keys) => seen.push(keys));
    await stage.sleep(500);
    program.afterNext("Range", () => seen.push(map.isConnected));
    await stage.compactBehind(program);
    await stage.sleep(3000);
    assert.deepEqual([seen, map.isConnected, map.revision], [[false], true, 3]);
  });

  testOnStage(
    "a live map listener that an earlier listener removes is not called for the same revision",
    async (stage) => {
      const map = await stage.other.live("p/");
      map.onChange(() => remove());
      const remove = map.onChange(never);
      await stage.other.put("p/a", "1");
      await stage.until(() => map.has("a"));
    },
  );
});
