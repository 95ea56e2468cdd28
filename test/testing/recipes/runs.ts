// The two kinds of simulated tests of the recipes, and the steps that they share.
import { AssertionError } from "node:assert";
import { test } from "node:test";
import { type Duty, RpcError, type Turn } from "../../../src/client/index.ts";
import { type Simulation, simulate } from "../../../src/testing/index.ts";
import { seedRange } from "../../support/seed-range.ts";

type Body = (sim: Simulation) => Promise<void>;

export const APPS = ["w1", "w2", "w3"];

const SEEDS = 24;
/** A wait for something that never happens fails here. */
const LIMIT_MS = 300_000;

export function testUnderRandomFaults(name: string, body: Body, { seeds = SEEDS } = {}): void {
  test(`random faults: ${name}`, () => simulate({ ...seedRange(seeds), limitMs: LIMIT_MS }, body));
}

/** For a body that inflicts its own faults. */
export function testInVirtualTime(name: string, body: Body): void {
  test(name, () => simulate({ seeds: 1, limitMs: LIMIT_MS }, body));
}

/** Makes a duty's failed assertions fail the seed. Otherwise a lost lock would turn them into another turn. */
export function reporting<T>(duty: (turn: Turn) => Promise<T>): Duty<T> {
  return (turn) =>
    duty(turn).catch((error: unknown) => {
      if (error instanceof AssertionError) failSeed(error);
      throw error;
    });
}

/** For code whose errors a recipe catches. */
export function failSeed(error: unknown): void {
  setTimeout(() => {
    throw error;
  });
}

export async function until(sim: Simulation, holds: () => boolean): Promise<void> {
  while (!holds()) await sim.sleep(100);
}

export function breakQuorum(sim: Simulation, ms: number): void {
  for (const target of sim.members.slice(1)) sim.inflict({ kind: "crash", target, ms });
}

export function ignoreOutage(error: unknown): undefined {
  if (!(error instanceof RpcError)) throw error;
}
