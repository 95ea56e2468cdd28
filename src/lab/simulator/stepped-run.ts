// A scenario that runs incrementally, for the playground.
import type { TraceEvent } from "../trace/index.ts";
import type { Decision } from "./faults/decisions.ts";
import type { Rejection } from "./faults/rejection.ts";
import type { Scenario } from "./scenario.ts";
import { createWorld, planActions, recordViolation } from "./simulate-seed.ts";
import { type GaugeReading, Gauges } from "./tracing/gauges.ts";
import type { RuleViolation } from "./violation.ts";
import type { World } from "./world.ts";

/**
 * The safety phase of a scenario. It yields the same events as `runScenario`, however the time is divided into steps.
 */
export class SteppedRun {
  readonly #world: World;
  readonly #decisions: readonly Decision[];
  readonly #gauges: Gauges | undefined;
  readonly #rejections: Rejection[] = [];
  #isStarted = false;
  #violation: RuleViolation | undefined;
  #hasTolerated = false;

  constructor(
    { seed, settings, decisions }: Scenario,
    trace: (event: TraceEvent) => void,
    report?: (reading: GaugeReading) => void,
  ) {
    this.#world = createWorld({ seed, settings, schedule: decisions, trace });
    this.#decisions = decisions;
    this.#gauges = report && new Gauges(this.#world, report);
  }

  /** The broken rule that ended the run. */
  get violation(): RuleViolation | undefined {
    return this.#violation;
  }

  /** The decisions that were not carried out so far, in order of time. */
  get rejections(): readonly Rejection[] {
    return this.#rejections;
  }

  /** Lets virtual time pass until `ms` after the beginning. */
  runTo(ms: number): void {
    if (this.#violation !== undefined) return;
    try {
      if (!this.#isStarted) {
        this.#isStarted = true;
        this.#world.start();
        planActions(this.#world, this.#decisions, (rejection) => this.#rejections.push(rejection));
      }
      do this.#gauges?.read();
      while (this.#world.queue.step(ms));
    } catch (error) {
      this.#violation = recordViolation(this.#world, error);
    }
  }

  /**
   * Records a violation without ending the run. Only the first violation is traced, because the later ones are its
   * consequences.
   */
  tolerate(error: Error): void {
    if (!this.#hasTolerated) recordViolation(this.#world, error);
    this.#hasTolerated = true;
  }
}
