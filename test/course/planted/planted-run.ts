// Runs the test replica in virtual time, and returns the trace, the result and the ground truth.
import assert from "node:assert/strict";
import {
  type CourseConfig,
  parseConfig,
  type RunResult,
  runEventOf,
  runVirtually,
} from "../../../src/course/runner/index.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";
import { configText } from "../runs.ts";
import { Codec, DIALECTS, type DialectName } from "./dialects.ts";
import { type Mistake, WORLDS, type WorldName } from "./mistakes.ts";
import { type Disk, emptyDisk, PlantedReplica } from "./replica.ts";
import type { Truth } from "./truth.ts";

export interface Plant {
  readonly dialect: DialectName;
  readonly mistake: Mistake | undefined;
  readonly config: CourseConfig;
  readonly seed: string;
}

export interface PlantedRun {
  readonly events: readonly TraceEvent[];
  readonly result: RunResult;
  readonly truth: Truth;
}

export function configOf(world: WorldName): CourseConfig {
  const usual = { replicas: 5, start_wait: 2, lifetime: 10, requests: 120, mix: 0.5, max_packets: 5000 };
  const parsed = parseConfig(configText({ ...usual, ...WORLDS[world] }), { file: `${world}.json` });
  assert.ok(parsed.ok, JSON.stringify(parsed));
  return parsed.config;
}

export function runPlanted({ dialect, mistake, config, seed }: Plant): PlantedRun {
  const events: TraceEvent[] = [runEventOf(config, { seed, producer: "test" })];
  const codec = new Codec(DIALECTS[dialect]);
  const truth: Truth = { votes: [], elections: [], answers: [] };
  const disks = new Map<string, Disk>();
  const result = runVirtually({
    config,
    seed,
    // With a faster network, redirect loops would dominate the test's running time.
    hop: { base: 1, jitter: 0.5 },
    observe: (event) => events.push(event),
    makeReplica: (options) => {
      const disk = (mistake === "forgets-on-restart" ? undefined : disks.get(options.id)) ?? emptyDisk();
      disks.set(options.id, disk);
      return new PlantedReplica({ ...options, mistake, codec, disk, truth });
    },
  });
  return { events, result, truth };
}
