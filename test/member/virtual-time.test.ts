// startMember on virtual time. A real timer, clock or random number inside db/member would make these runs hang or differ.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as drainPromises } from "node:timers/promises";
import { type Clock, Heap, Prng, type Timer } from "../../src/base/index.ts";
import { type MemberObserver, startMember } from "../../src/db/member/index.ts";
import { MemoryDisk } from "../support/memory/disk.ts";
import { MemoryNetwork } from "../support/memory/network.ts";
import { DEFAULT_CONFIG } from "../support/memory-host.ts";

interface Event {
  readonly atMs: number;
  readonly order: number;
  readonly act: () => void;
}

class VirtualClock implements Clock {
  readonly #events = new Heap<Event>((a, b) => (a.atMs - b.atMs || a.order - b.order) < 0);
  #nowMs = 0;
  #order = 0;

  now = (): number => this.#nowMs;
  wallMs = (): number => this.#nowMs;
  nextTurn = (act: () => void): void => void this.after(0.1, act);

  after(ms: number, act: () => void): Timer {
    let isCancelled = false;
    this.#events.push({ atMs: this.#nowMs + ms, order: this.#order++, act: () => isCancelled || act() });
    return {
      cancel() {
        isCancelled = true;
      },
    };
  }

  every(ms: number, act: () => void): Timer {
    const fire = (): void => {
      timer = this.after(ms, fire);
      act();
    };
    let timer = this.after(ms, fire);
    return { cancel: () => timer.cancel() };
  }

  /** Runs events until `work` has settled. Node runs all pending promise callbacks between two of them. */
  async run<Result>(work: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settled = work.finally(() => {
      isSettled = true;
    });
    settled.catch(() => undefined); // returned below
    for (await drainPromises(); !isSettled; await drainPromises()) {
      const event = this.#events.pop() ?? assert.fail("no event is left");
      assert.ok(event.atMs < 60_000, "the work takes more than a virtual minute");
      this.#nowMs = event.atMs;
      event.act();
    }
    return settled;
  }
}

/** Starts three members, adds a learner, and stops them one by one. Returns their messages and log lines, with the times. */
async function historyOf(seed: number): Promise<readonly string[]> {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const random = new Prng(seed);
  const history: string[] = [];
  const note = (...line: unknown[]): void =>
    void history.push(
      JSON.stringify([clock.now(), ...line], (_, value) => (typeof value === "bigint" ? `${value}` : value)),
    );
  const firstMembers = [1n, 2n, 3n].map((id) => ({ id, name: "", peerUrls: [`http://m${id}:2380`], clientUrls: [] }));
  const started = firstMembers.map(({ id }) => {
    const ready = Promise.withResolvers<void>();
    const observer: MemberObserver = { sent: note, ready: ready.resolve };
    const disk = new MemoryDisk({ clusterId: 7n, memberId: id, firstMembers });
    const running = startMember(
      { ...DEFAULT_CONFIG, heartbeatIntervalMs: 100, name: `m${id}`, advertiseClientUrls: [`http://m${id}:2379`] },
      {
        clock,
        random,
        storage: disk.open({ clock, nonce: random.uint32(), storeBytes: () => 0 }),
        peers: network.peersOf(id, clock),
        api: { serve() {}, close: () => Promise.resolve() },
        log: { info: note, warn: note, error: note, fatal: note },
        observer,
      },
    );
    return { ...running, ready: ready.promise };
  });
  await clock.run(Promise.all(started.map(({ ready }) => ready)));
  const leader = started.find(({ member }) => member.leader === member.memberId) ?? assert.fail("no leader");
  const add = () => leader.member.cluster.add({ peerUrls: ["http://m4:2380"], isLearner: true }, "cluster");
  await assert.rejects(clock.run(add()), /unhealthy cluster/, "the leader is younger than 5 s");
  await clock.run(new Promise<void>((resolve) => clock.after(5000, resolve)));
  note(await clock.run(add()));
  for (const { stop } of [leader, ...started.filter((each) => each !== leader)]) await clock.run(stop());
  return history;
}

test("a cluster on virtual time depends on its seed alone", async () => {
  const history = await historyOf(1);
  assert.ok(history.some((line) => line.includes("transferred leadership")));
  assert.deepEqual(await historyOf(1), history);
  assert.notDeepEqual(await historyOf(2), history);
});
