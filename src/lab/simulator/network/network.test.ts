import assert from "node:assert/strict";
import test from "node:test";
import { CoverageCounter } from "../coverage.ts";
import { EventQueue } from "../event-queue.ts";
import { type Choices, RandomChoices, ReplayedChoices } from "../faults/choices.ts";
import type { Decision } from "../faults/decisions.ts";
import { defaultSettings } from "../scenario.ts";
import type { RunSettings } from "../settings.ts";
import { type Envelope, RELEASED_AFTER_MS, SimulatedNetwork } from "./network.ts";

const NAMES = ["n1", "n2", "c1"];
const DELAY_MS = 10;

const SETTINGS: RunSettings = { ...defaultSettings, network: { ...defaultSettings.network, delayMs: DELAY_MS } };

interface Arrival {
  readonly text: string;
  readonly at: number;
}

/** Creates a network of two replicas and a client. Messages take 10 ms unless `schedule` overrides that. */
function networkOf(schedule: readonly Decision[] = []) {
  return networkWith(new ReplayedChoices({ settings: SETTINGS, names: NAMES, schedule }));
}

function networkWith(choices: Choices) {
  const queue = new EventQueue();
  const delivered: Arrival[] = [];
  const dropped: string[] = [];
  const network = new SimulatedNetwork<{ readonly type: string }>({
    names: NAMES,
    replicas: 2,
    queue,
    choices,
    coverage: new CoverageCounter(),
    observer: {
      delivered: ({ type: text }) => delivered.push({ text, at: queue.now }),
      dropped: ({ type: text }, _sent: Envelope, reason) => dropped.push(`${text}: ${reason}`),
    },
  });
  const run = (until: number) => {
    while (queue.step(until));
  };
  return { network, run, delivered, dropped };
}

const [N1, N2, C1] = [0, 1, 2];

test("the simulated network delivers a message once, after the default delay", () => {
  const { network, run, delivered } = networkOf();
  network.send({ type: "a" }, { from: N1, to: N2 });
  run(100);
  assert.deepEqual(delivered, [{ text: "a", at: DELAY_MS }]);
});

test("a replayed decision drops or duplicates the n-th message of one link", () => {
  const { network, run, delivered, dropped } = networkOf([
    { type: "message", link: "n1>n2", n: 2, arrivesAfter: [] },
    { type: "message", link: "n1>n2", n: 3, arrivesAfter: [1, 30] },
  ]);
  network.send({ type: "other link" }, { from: N2, to: N1 });
  for (const text of ["first", "second", "third"]) network.send({ type: text }, { from: N1, to: N2 });
  run(100);
  assert.deepEqual(delivered, [
    { text: "third", at: 1 },
    { text: "other link", at: DELAY_MS },
    { text: "first", at: DELAY_MS },
    { text: "third", at: 30 },
  ]);
  assert.deepEqual(dropped, ["second: loss"]);
});

test("the simulated network never duplicates client messages", () => {
  const { network, run, delivered } = networkOf([{ type: "message", link: "c1>n1", n: 1, arrivesAfter: [5, 7] }]);
  network.send({ type: "request" }, { from: C1, to: N1 });
  run(100);
  assert.deepEqual(delivered, [{ text: "request", at: 5 }]);
});

test("a one-way partition drops new and in-flight messages until it is healed", () => {
  const { network, run, delivered, dropped } = networkOf();
  network.send({ type: "on its way" }, { from: N1, to: N2 });
  run(5);
  network.partition(["n1>n2"]);
  network.send({ type: "cut" }, { from: N1, to: N2 });
  network.send({ type: "back" }, { from: N2, to: N1 });
  run(20);
  network.partition([]);
  network.send({ type: "healed" }, { from: N1, to: N2 });
  run(100);
  assert.deepEqual(dropped, ["cut: partition", "on its way: partition"]);
  assert.deepEqual(
    delivered.map(({ text }) => text),
    ["back", "healed"],
  );
});

test("a clogged link delays messages until the clog ends", () => {
  const { network, run, delivered } = networkOf();
  network.clog("n1>n2", 50);
  network.send({ type: "a" }, { from: N1, to: N2 });
  run(100);
  assert.deepEqual(delivered, [{ text: "a", at: 50 }]);
});

test("after the network heals, overdue earlier messages are dropped, but new messages are delivered", () => {
  const { network, run, delivered, dropped } = networkOf([
    { type: "message", link: "n1>n2", n: 1, arrivesAfter: [500] },
    { type: "message", link: "n1>n2", n: 2, arrivesAfter: [500] },
  ]);
  network.send({ type: "before" }, { from: N1, to: N2 });
  network.heal([], 100);
  network.send({ type: "after" }, { from: N1, to: N2 });
  run(1000);
  assert.deepEqual(dropped, ["before: loss"]);
  assert.deepEqual(delivered, [{ text: "after", at: 500 }]);
});

function networkThatHolds() {
  const quiet = { loss: 0, duplication: 0, jitter: 0, holding: 0, heldMaxMs: 500, heldType: "TimeoutNow" } as const;
  const settings = { ...SETTINGS, network: { ...SETTINGS.network, ...quiet } };
  const choices = new RandomChoices({ settings, seed: "1", names: NAMES, record: undefined });
  return networkWith(choices);
}

test("messages of heldType arrive after heldMaxMs, or earlier when they are released", () => {
  const { network, run, delivered } = networkThatHolds();
  network.send({ type: "TimeoutNow" }, { from: N1, to: N2 });
  network.send({ type: "AppendEntries" }, { from: N1, to: N2 });
  run(600);
  network.send({ type: "TimeoutNow" }, { from: N1, to: N2 });
  run(700);
  network.releaseHeld();
  run(2000);
  const [first, second, third] = delivered;
  assert.deepEqual(
    [first?.text, second, third?.text],
    ["AppendEntries", { text: "TimeoutNow", at: 500 }, "TimeoutNow"],
  );
  assert.ok((third?.at ?? 0) < 700 + 2 * RELEASED_AFTER_MS, `released at 700, but arrived at ${third?.at}`);
});

test("releaseHeld does not delay a message that is about to arrive", () => {
  const { network, run, delivered } = networkThatHolds();
  network.send({ type: "TimeoutNow" }, { from: N1, to: N2 });
  run(500 - RELEASED_AFTER_MS / 2);
  network.releaseHeld();
  run(1000);
  assert.deepEqual(delivered, [{ text: "TimeoutNow", at: 500 }]);
});
