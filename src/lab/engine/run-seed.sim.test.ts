// Tests the simulation engine: faults of apps, services and members, the replaced globals, and cleanup after a run.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import nodeCrypto, { randomBytes, randomInt } from "node:crypto";
import { describe, test } from "node:test";
import timers from "node:timers";
import timerPromises, { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { heapBytes } from "../../../test/support/heap.ts";
import { searchSeeds } from "../../../test/support/seed-range.ts";
import { parseTraceLine, RunState, type TraceEvent, TraceWriter } from "../trace/index.ts";
import { errorText, runSeed, type SeedOptions, type SeedRun } from "./index.ts";

type Body = (run: SeedRun) => Promise<void> | void;

async function passes(body: Body, options: Partial<SeedOptions> = {}): Promise<void> {
  const { failure } = await runSeed({ seed: 1, ...options }, body);
  if (failure !== undefined) throw new Error(`seed ${options.seed ?? 1} fails`, { cause: failure.error });
}

async function failureOf(body: Body, options: Partial<SeedOptions> = {}): Promise<string> {
  const { failure } = await runSeed({ seed: 1, ...options }, body);
  return errorText((failure ?? assert.fail("the seed passes")).error);
}

const leaderOf = (run: SeedRun): string => run.leader ?? assert.fail("no member leads");

describe("apps", () => {
  test("pausing an app defers only its own timers, and coalesces missed interval ticks", () =>
    passes(async (run) => {
      const beganMs = run.nowMs;
      const seconds = { paused: [] as number[], other: [] as number[] };
      for (const [name, noted] of Object.entries(seconds))
        run.app(name, () => setInterval(() => noted.push(Math.floor((run.nowMs - beganMs) / 1000)), 1000));
      await run.sleep(1500);
      run.inflict({ kind: "pause", target: "paused", ms: 1000 });
      run.inflict({ kind: "pause", target: "paused", ms: 3000 });
      await run.sleep(4200);
      assert.deepEqual(seconds, { paused: [1, 4, 5], other: [1, 2, 3, 4, 5] });
    }));

  test("a crashed app skips finally blocks, loses its lease, and restarts after overlapping crashes end", () =>
    passes(async (run) => {
      const log: string[] = [];
      run.app("worker", async ({ client }) => {
        await client.lock("job", { ttlSeconds: 2 });
        log.push("locked");
        await delay(1000).finally(() => log.push("finally"));
      });
      await run.sleep(500);
      run.inflict({ kind: "crash", target: "worker", ms: 100 });
      run.inflict({ kind: "crash", target: "worker", ms: 5000 });
      const client = run.client();
      assert.equal((await client.lockHolder("job"))?.holder, "worker");
      await run.sleep(4000);
      assert.equal(await client.lockHolder("job"), undefined);
      await run.sleep(3000);
      assert.deepEqual(log, ["locked", "locked", "finally"]);
    }));

  test("a clock fault shifts one app's Date, also after a restart, but not its monotonic time", () =>
    passes(async (run) => {
      const startMs = Date.now() - Math.floor(performance.now());
      const offsets: number[] = [];
      run.app("worker", () =>
        setInterval(() => offsets.push(Date.now() - Math.floor(performance.now()) - startMs), 2000),
      );
      run.inflict({ kind: "clock", target: "worker", ms: -3000 });
      run.inflict({ kind: "crash", target: "worker", ms: 100 });
      assert.equal(Date.now() - Math.floor(performance.now()), startMs);
      await run.sleep(4500);
      assert.deepEqual(offsets, [-3000, 0]);
    }));

  test("Temporal reads the same virtual clock as Date, in the time zone that it is given", () =>
    passes(async (run) => {
      await run.sleep(1500);
      const { Now } = Temporal;
      const expected = Temporal.Instant.fromEpochMilliseconds(Date.now());
      assert.equal(String(Now.instant()), String(expected));
      for (const zone of [undefined, "Asia/Tokyo"]) {
        const zoned = expected.toZonedDateTimeISO(zone ?? Now.timeZoneId());
        assert.deepEqual(
          [Now.zonedDateTimeISO(zone), Now.plainDateTimeISO(zone), Now.plainDateISO(zone), Now.plainTimeISO(zone)].map(
            String,
          ),
          [zoned, zoned.toPlainDateTime(), zoned.toPlainDate(), zoned.toPlainTime()].map(String),
        );
      }
    }));

  test("a paused or crashed app has no effects even if a shared promise wakes it", () =>
    passes(async (run) => {
      const shared = Promise.withResolvers<void>();
      const calls: string[] = [];
      const log = run.service("log", { add: (name: string) => calls.push(name) });
      for (const name of ["pause", "crash"])
        run.app(name, async () => {
          await shared.promise;
          void log.add(name);
          if (name === "crash") throw new Error("an error of a dead app");
        });
      await run.sleep(100);
      run.inflict({ kind: "pause", target: "pause", ms: 1000 });
      run.inflict({ kind: "crash", target: "crash", ms: 9000 });
      shared.resolve();
      await run.sleep(900);
      assert.deepEqual(calls, []);
      await run.sleep(900);
      assert.deepEqual(calls, ["pause"]);
    }));

  const boom = (): never => {
    throw new RangeError("boom");
  };
  const mistakes: Record<string, () => unknown> = {
    "main throws": boom,
    "a timer throws": () => setTimeout(boom, 5),
    "a rejection is unhandled": () => void delay(5).then(boom),
    "a process.nextTick callback throws": () => process.nextTick(boom),
    "a microtask throws": () => queueMicrotask(boom),
    "an abort listener throws": () => AbortSignal.timeout(5).addEventListener("abort", boom),
  };
  for (const [mistake, main] of Object.entries(mistakes))
    test(`the seed fails if ${mistake}`, async () => {
      const body: Body = (run) => {
        run.app("worker", main);
        return run.sleep(100);
      };
      assert.equal(await failureOf(body), "RangeError: boom");
    });

  test("the seed fails if the test body leaves an unhandled rejection or times out", async () => {
    assert.equal(await failureOf(() => void Promise.reject(new Error("left"))), "Error: left");
    assert.match(await failureOf(() => new Promise(() => undefined), { limitMs: 2000 }), /hasn't ended after 2000 ms/);
  });
});

describe("services", () => {
  class Books {
    readonly entries: { amount: bigint }[] = [];
    add(entry: { amount: bigint }): readonly { amount: bigint }[] {
      if (entry.amount < 0n) throw new RangeError("negative");
      this.entries.push(entry);
      return this.entries;
    }
  }

  test("service calls copy arguments and results, and preserve error classes", () =>
    passes(async (run) => {
      const fake = new (class extends Books {})();
      const books = run.service("books", fake);
      const entry = { amount: 1n };
      const added = books.add(entry);
      entry.amount = 2n;
      assert.notEqual(await added, fake.entries);
      assert.deepEqual(fake.entries, [{ amount: 1n }]);
      await assert.rejects(books.add({ amount: -1n }), RangeError);
    }));

  test("service calls preserve nested Buffers", () =>
    passes(async (run) => {
      const value = { list: [Buffer.from("a"), new Uint8Array(1)], map: new Map([["b", Buffer.from("b")]]), self: {} };
      value.self = value;
      assert.deepEqual(await run.service("mirror", { echo: (given: object) => given }).echo(value), value);
    }));

  test("an uncloneable service argument or result fails the run even if the caller catches the error", async () => {
    const failureWith = (argument: unknown): Promise<string> =>
      failureOf(async (run) => {
        const store = run.service("store", { open: (_: unknown) => ({ close: () => undefined }) });
        await store.open(argument).catch(() => undefined);
      });
    assert.match(await failureWith(() => 1), /^TypeError: cannot copy the arguments of store.open: /);
    assert.match(await failureWith(1), /^TypeError: cannot copy the result of store.open: /);
  });

  test("reading a non-method property of a service proxy throws", () =>
    passes((run) => {
      const books = run.service("books", new Books());
      assert.throws(() => Reflect.get(books, "entries"), /books.entries isn't a method/);
      assert.deepEqual(Object.keys(books), ["add"]);
    }));

  test("the calls of an isolated app arrive late and in order, even after its crash", () =>
    passes(async (run) => {
      const fake = new Books();
      const books = run.service("books", fake);
      const amounts = Array.from({ length: 50 }, (_, at) => BigInt(at));
      run.app("worker", () => Promise.all(amounts.map((amount) => books.add({ amount }))));
      run.inflict({ kind: "isolate", target: "worker", ms: 2000 });
      await run.sleep(1000);
      run.inflict({ kind: "crash", target: "worker", ms: 9000 });
      assert.equal(fake.entries.length, 0);
      await run.sleep(1500);
      assert.deepEqual(
        fake.entries.map(({ amount }) => amount),
        amounts,
      );
    }));
});

describe("members", () => {
  for (const kind of ["pause", "crash", "isolate", "partition"] as const)
    test(`${kind} of the leader: a new leader is elected, and the old leader catches up afterwards`, () =>
      passes(async (run) => {
        const old = leaderOf(run);
        run.inflict({ kind, target: old, ms: 8000 });
        await run.sleep(4000);
        assert.notEqual(leaderOf(run), old);
        await run.client().put("key", "new");
        const direct = run.client({ endpoints: [run.cluster.member(old).endpoint], requestTimeoutMs: 1000 });
        const stale = direct.get("key", { serializable: true });
        if (kind === "partition") assert.deepEqual((await stale).kvs, []);
        else await assert.rejects(stale);
        await run.sleep(5000);
        assert.equal((await direct.getKey("key"))?.text, "new");
      }));

  test("failover is immediate after kill -9, slower after power loss, and keeps acknowledged writes", async () => {
    const seen = new Set<string>();
    await searchSeeds("a kill and a power loss", 50, async (seed) => {
      const kills: string[] = [];
      let isReplaced = false;
      const body: Body = async (run) => {
        const client = run.client();
        const old = leaderOf(run);
        await client.put("key", "acknowledged");
        run.inflict({ kind: "crash", target: old, ms: 700 });
        await run.sleep(600);
        isReplaced = run.leader !== undefined;
        for (const target of run.members) run.inflict({ kind: "crash", target, ms: 200 });
        await run.sleep(3000);
        assert.equal((await client.getKey("key"))?.text, "acknowledged");
      };
      await passes(body, { seed, trace: (event) => event.type === "kill" && kills.push(`${event.detail}`) });
      seen.add(`${kills[0]}: ${isReplaced}`);
      return seed >= 8 && new Set([...seen].map((text) => text.split(":")[0])).size === 2;
    });
    assert.deepEqual([...seen].sort(), ["kill -9: true", "power loss: false"]);
  });

  test("an added member installs a snapshot, a removed member stops, and the trace records the log", async () => {
    const state = new RunState();
    const writer = new TraceWriter((line) => assert.match(parseTraceLine(line).kind, /^(event|keyframe)$/, line));
    const trace = (event: TraceEvent): void => state.apply(writer.write(event));
    let lastIndex: number | undefined;
    const body: Body = async (run) => {
      const client = run.client();
      for (let count = 0; count < 30; count++) await client.put(`key${count}`, "value");
      await run.sleep(6000);
      const { member } = await client.cluster.add([run.cluster.peerUrlOf("m4")]);
      run.cluster.join("m4", member.id);
      await run.sleep(7000);
      const removed = run.cluster.member(leaderOf(run) === "m1" ? "m2" : "m1");
      await run.client({ endpoints: ["m4:2379"] }).cluster.remove(removed.id);
      await run.sleep(3000);
      assert.deepEqual([removed.isRemoved, removed.isRunning], [true, false]);
      assert.equal((await run.client({ endpoints: ["m4:2379"] }).get("key", { prefix: true })).kvs.length, 30);
      lastIndex = run.cluster.member("m4").running?.replica.lastIndex;
    };
    await passes(body, { trace, config: { snapshotCount: 5, replicaLimits: { keepEntries: 2 } } });
    const { log, ...shown } = state.view().replicas["m4"] ?? assert.fail("m4 isn't in the trace");
    assert.equal(shown.lastIndex, lastIndex);
    assert.ok((log?.snapshotIndex ?? 0) > 30);
  });

  test("a crash fault does not restart a stopped member", () =>
    passes(async (run) => {
      const member = run.cluster.member("m1");
      await member.stop();
      run.inflict({ kind: "crash", target: "m1", ms: 100 });
      await run.sleep(1000);
      assert.equal(member.isRunning, false);
      member.start();
      await run.sleep(1000);
      await run.client({ endpoints: [member.endpoint] }).put("key", "value");
    }));

  test("password authentication is deterministic for a given seed", async () => {
    const body: Body = async (run) => {
      const { auth } = run.client();
      await auth.addUser("root", { password: "secret" });
      await auth.addRole("root");
      await auth.grantRole("root", "root");
      await auth.enable();
      await run.client({ credentials: { user: "root", password: "secret" } }).put("key", "value");
      await assert.rejects(
        run.client({ credentials: { user: "root", password: "wrong" } }).get("key"),
        /authentication failed/,
      );
    };
    const first = await runSeed({ seed: 1 }, body);
    assert.ifError(first.failure?.error);
    assert.equal((await runSeed({ seed: 1 }, body)).hash, first.hash);
  });
});

describe("globals", () => {
  test("all timers and clocks follow virtual time", () =>
    passes(async (run) => {
      const waits: Record<string, (ms: number) => Promise<unknown>> = {
        global: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
        module: (ms) => new Promise((resolve) => timers.setTimeout(resolve, ms)),
        imported: (ms) => delay(ms),
        promisified: (ms) => promisify(setTimeout)(ms),
        scheduler: (ms) => timerPromises.scheduler.wait(ms),
        iterator: (ms) => timerPromises.setInterval(ms)[Symbol.asyncIterator]().next(),
        signal: (ms) =>
          assert.rejects(delay(2 * ms, 0, { signal: AbortSignal.any([AbortSignal.timeout(ms)]) }), {
            name: "AbortError",
          }),
      };
      const clocks = () => [
        run.nowMs,
        Date.now(),
        Date.parse(new Date().toISOString()),
        performance.now(),
        process.uptime() * 1000,
        Number(process.hrtime.bigint()) / 1e6,
      ];
      for (const [name, wait] of Object.entries(waits)) {
        const [before, hrtime] = [clocks(), process.hrtime()];
        await wait(2000);
        const [seconds, nanoseconds] = process.hrtime(hrtime);
        const elapsed = [...clocks().map((ms, at) => ms - (before[at] ?? 0)), seconds * 1000 + nanoseconds / 1e6];
        assert.deepEqual(new Set(elapsed.map(Math.round)), new Set([2000]), name);
      }
    }));

  test("the setInterval iterator queues ticks for a slow consumer, coalesces them in a pause, and is abortable", () =>
    passes(async (run) => {
      const beganMs = run.nowMs;
      const seen: unknown[] = [];
      run.app("worker", async () => {
        try {
          for await (const _ of timerPromises.setInterval(1000, 0, { signal: AbortSignal.timeout(10_000) }))
            if (seen.push(Math.floor((run.nowMs - beganMs) / 1000)) === 1) await delay(2500);
        } catch (error) {
          seen.push(Object(error).code);
        }
      });
      await run.sleep(4500);
      run.inflict({ kind: "pause", target: "worker", ms: 4000 });
      await run.sleep(6000);
      assert.deepEqual(seen, [1, 3, 3, 4, 8, 9, "ABORT_ERR"]);
    }));

  test("virtual timers can be cleared and refreshed, and preserve the AsyncLocalStorage context", () =>
    passes(async (run) => {
      const fired: unknown[] = [];
      const storage = new AsyncLocalStorage<string>();
      clearTimeout(setTimeout(() => fired.push("by object"), 10));
      clearInterval(Number(setInterval(() => fired.push("by number"), 10)));
      clearImmediate(setImmediate(() => fired.push("immediate")));
      const timer = storage.run("store", () =>
        setTimeout((argument) => fired.push(argument, storage.getStore()), 100, "argument"),
      );
      await run.sleep(60);
      timer.refresh();
      await run.sleep(60);
      assert.deepEqual(fired, []);
      await run.sleep(60);
      assert.deepEqual(fired, ["argument", "store"]);
    }));

  test("date.constructor is the replaced Date, and AbortSignal.timeout rejects invalid delays", () =>
    passes(() => {
      assert.equal(new Date().constructor, Date);
      for (const ms of [undefined, -1, 0.5]) assert.throws(() => AbortSignal.timeout(ms as number), RangeError);
    }));

  test("random values depend on the seed alone", async () => {
    const drawsOf = async (seed: number): Promise<string[]> => {
      let draws: unknown[] = [];
      const body: Body = async () => {
        draws = [
          Math.random(),
          crypto.randomUUID(),
          crypto.getRandomValues(new Uint32Array(2)),
          nodeCrypto.randomUUID(),
          nodeCrypto.getRandomValues(new Uint32Array(2)),
          nodeCrypto.randomFillSync(new Uint32Array(3), 1, 1),
          randomInt(2 ** 40),
          randomBytes(8).toString("hex"),
          (await promisify(randomBytes)(8)).toString("hex"),
          nodeCrypto.randomUUIDv7(),
        ];
      };
      await passes(body, { seed });
      return draws.map(String);
    };
    const [first, again, other] = await Promise.all([drawsOf(1), drawsOf(1), drawsOf(2)]);
    assert.deepEqual(again, first);
    assert.deepEqual(
      other.filter((draw) => first.includes(draw)),
      [],
    );
    assert.match(first[1] ?? "", /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
    assert.match(
      first[9] ?? "",
      /^01b8dac5-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/,
      "at the start of 2030",
    );
    assert.match(first[5] ?? "", /^0,\d+,0$/);
  });

  test("code outside the simulation uses real time, and all globals are restored after the run", async () => {
    const owners = [
      globalThis,
      Date,
      Date.prototype,
      Math,
      AbortSignal,
      performance,
      crypto,
      process,
      process.hrtime,
      nodeCrypto,
      timers,
      timerPromises,
      timerPromises.scheduler,
    ];
    const functions = () => [
      delay,
      randomInt,
      ...owners
        .flatMap((owner) => Object.values(Object.getOwnPropertyDescriptors(owner)).map(({ value }) => value))
        .filter((value) => typeof value === "function"),
    ];
    await passes(() => undefined); // loads the globals that Node defines lazily
    const before = functions();
    const inside = Promise.withResolvers<void>();
    let outsideMs: number | undefined;
    void inside.promise.then(async () => {
      await delay(1);
      outsideMs = Date.now();
    });
    const realMs = Date.now();
    await failureOf(async (run) => {
      inside.resolve();
      while (outsideMs === undefined) await run.sleep(100);
      throw new Error("the run fails");
    });
    assert.ok(outsideMs !== undefined && outsideMs >= realMs && outsideMs <= Date.now());
    assert.deepEqual(functions(), before);
  });
});

test("tracing labels client and service calls, and does not change the run", async () => {
  const body: Body = async (run) => {
    const client = run.client();
    const watcher = client.watch("key");
    await watcher.ready();
    await client.put("key", "x".repeat(100_000));
    watcher.close();
    await run.service("books", { add: (amount: number) => amount + 1 }).add(1);
    await run.chaos(2000);
  };
  const sent = new Set<string>();
  const trace = (event: TraceEvent): void => {
    if (event.type === "send" && [event.from, event.to].includes("test") && event.heartbeat !== true)
      sent.add(event.to === "books" ? `${event.message} ${event.summary}` : event.message);
  };
  assert.deepEqual(await runSeed({ seed: 1, trace }, body), await runSeed({ seed: 1 }, body));
  for (const name of ["Watch", "Watch response", "Put", "Put response", "cancel Watch", "add [ 1 ]", "add response"])
    assert.ok(sent.has(name), `${name} isn't among ${[...sent]}`);
});

test("a run works under the test runner's fake timers, and doesn't advance them", async (t) => {
  const body: Body = async (run) => {
    await run.client().put("key", new Date().toISOString());
    await new Promise((resolve) => setTimeout(resolve, 1000));
  };
  const expected = await runSeed({ seed: 1 }, body);
  const realDelay = delay;
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "setImmediate", "Date"], now: 5 });
  assert.deepEqual(await runSeed({ seed: 1 }, body), { ...expected, failure: undefined });
  assert.equal(Date.now(), 5);
  t.mock.timers.reset();
  assert.equal(delay, realDelay, "the mock leaked into the named imports");
});

test("a run with open watches, timers and combined signals does not leak memory", async () => {
  const outside = new AbortController();
  let kept: WeakRef<object> | undefined;
  await passes(async (run) => {
    kept = new WeakRef(run);
    const signal = AbortSignal.any([outside.signal, AbortSignal.timeout(60_000)]);
    signal.addEventListener("abort", () => run.fail(new Error("aborted")));
    signal.addEventListener("abort", () => run.fail(new Error("aborted")), { capture: true });
    signal.onabort = () => run.fail(new Error("aborted"));
    await run.client().watch("key", { signal }).ready();
  });
  await passes(() => undefined);
  heapBytes(); // collects garbage
  assert.equal(kept?.deref(), undefined);
  outside.abort();
});
