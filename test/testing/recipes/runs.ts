// Shared helpers for the simulation tests of the client's recipes.
import { AssertionError } from "node:assert";
import { test } from "node:test";
import { type Duty, RpcError, type Turn } from "../../../src/client/index.ts";
import { type Simulation, simulate } from "../../../src/testing/index.ts";
import { seedRange } from "../../support/seed-range.ts";

type Body = (sim: Simulation) => Promise<void>;

export const APPS = ["w1", "w2", "w3"];

const SEEDS = 24;
/** The virtual time limit, which fails a test that waits forever. */
const LIMIT_MS = 300_000;

export function testUnderRandomFaults(name: string, body: Body, { seeds = SEEDS } = {}): void {
  test(`random faults: ${name}`, () => simulate({ ...seedRange(seeds), limitMs: LIMIT_MS }, body));
}

/** Declares a single-seed test whose body injects its own faults. */
export function testInVirtualTime(name: string, body: Body): void {
  test(name, () => simulate({ seeds: 1, limitMs: LIMIT_MS }, body));
}

/**
 * Makes failed assertions in a callback fail the seed. After a lost lock, the recipe would otherwise ignore them and
 * retry.
 */
export function reporting<T>(duty: (turn: Turn) => Promise<T>): Duty<T> {
  return (turn) =>
    duty(turn).catch((error: unknown) => {
      if (error instanceof AssertionError) failSeed(error);
      throw error;
    });
}

/** Fails the seed by throwing from a timer, where the recipe cannot catch the error. */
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
