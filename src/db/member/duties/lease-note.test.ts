import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../base/index.ts";
import { LeaseNote } from "./lease-note.ts";

const TTL_SECONDS = 8;

/** Models a machine whose member restarts repeatedly and, as leader, adopts the saved lease expiries. */
class Machine {
  boot = "first";
  bootMs = 0;
  /** The real elapsed time, which reboots do not reset. */
  trueMs = 0;
  text: string | undefined;
  term = 0;
  readonly leases = new Set<bigint>();
  /** The real time until which each holder considers its lease valid. */
  readonly believed = new Map<bigint, number>();

  pass(ms: number): void {
    this.bootMs += ms;
    this.trueMs += ms;
  }

  start() {
    const startedMs = this.trueMs;
    const now = () => this.trueMs - startedMs;
    const file = {
      boot: this.boot,
      bootMs: () => this.bootMs,
      read: () => this.text,
      write: (text: string) => void Object.assign(this, { text }),
    };
    const note = new LeaseNote({ file, clock: { now }, log: { warn: () => assert.fail() } }, this.term++);
    const expiries = new Map<bigint, number>();
    for (const id of this.leases) {
      const expiresAt = Math.min(
        1000 * TTL_SECONDS,
        note.knownExpiry?.({ id, ttlSeconds: TTL_SECONDS }) ?? Number.POSITIVE_INFINITY,
      );
      assert.ok(
        startedMs + expiresAt >= Math.min(this.believed.get(id) ?? 0, startedMs + 1000 * TTL_SECONDS),
        `lease ${id} expires early`,
      );
      if (expiresAt <= 0) this.leases.delete(id);
      else expiries.set(id, expiresAt);
    }
    const store = { ordinaryLeases: () => [...this.leases].map((id) => ({ id })) };
    const replica = {
      term: this.term,
      leaseExpiries: { expiryOf: (id: bigint) => expiries.get(id) },
      watchable: { store },
    } as never;
    note.keep(replica);
    const hold = (id: bigint): void => {
      if (this.leases.has(id)) note.touch(id);
      else note.proposing({ type: "lease-grant", id, ttlSeconds: TTL_SECONDS });
      this.leases.add(id);
      expiries.set(id, now() + 1000 * TTL_SECONDS);
      this.believed.set(id, this.trueMs + 1000 * TTL_SECONDS);
    };
    return { hold, stop: () => note.stopped(replica) };
  }
}

test("a lease expires within a second after its TTL, even if the member is repeatedly killed and restarted", () => {
  const machine = new Machine();
  machine.start().hold(1n);
  const states = [4000, 3900, 1100].map((ms, run) => {
    machine.pass(ms);
    machine.start().hold(BigInt(10 + run));
    return machine.leases.has(1n);
  });
  assert.deepEqual(states, [true, true, false]);
});

test("across reboots, only runs that shut down cleanly count towards a lease's TTL", () => {
  const machine = new Machine();
  const run = (ms: number, { isClean }: { isClean: boolean }): boolean => {
    Object.assign(machine, { boot: `${machine.boot}'`, bootMs: 1e6 });
    const { stop } = machine.start();
    machine.pass(ms);
    if (isClean) stop();
    return machine.leases.has(1n);
  };
  machine.start().hold(1n);
  const states = [false, true, true, true].map((isClean) => run(5000, { isClean }));
  assert.deepEqual(states, [true, true, true, false]);
});

test("saved lease expiries are ignored after a run that did not update them", () => {
  const machine = new Machine();
  machine.start().hold(1n);
  machine.pass(60_000);
  machine.term++;
  machine.start();
  assert.ok(machine.leases.has(1n));
});

test("no lease expires early despite kills, reboots and power losses that roll back the saved expiries", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const [random, machine] = [new Prng(seed), new Machine()];
    for (let runs = 0; runs < 30; runs++) {
      const texts = [machine.text];
      const { hold, stop } = machine.start();
      for (let calls = random.integer({ from: 0, to: 4 }); calls > 0; calls--) {
        texts.push(machine.text);
        machine.pass(random.float() * random.pick([10, 1500, 9000]));
        hold(BigInt(random.integer({ from: 1, to: 4 })));
      }
      if (random.chance(0.5)) stop();
      machine.pass(random.float() * random.pick([10, 5000]));
      if (!random.chance(0.2)) continue;
      texts.push(machine.text);
      const text = texts[random.integer({ from: 0, to: texts.length - 1 })];
      Object.assign(machine, { boot: `${runs}`, bootMs: random.float() * 1e5, text });
    }
  }
});
