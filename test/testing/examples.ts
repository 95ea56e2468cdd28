// The programs in examples/testing, for their tests and the benchmark.
import type { Simulation } from "../../src/testing/index.ts";

/** The exports of each example. */
export interface Example {
  readonly mistaken: unknown;
  readonly corrected: unknown;
  scenario(sim: Simulation, program: unknown): Promise<void>;
}

export const EXAMPLES = [
  { name: "invoices", symptom: "was issued twice" },
  { name: "cron", symptom: "a report was sent twice" },
  { name: "settings", symptom: "a copy has missed a change" },
].map((example) => ({ ...example, url: import.meta.resolve(`../../examples/testing/${example.name}.ts`) }));
