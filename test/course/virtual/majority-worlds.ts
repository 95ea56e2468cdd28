// Generates configs in which a majority of the replicas always stays connected, and checks that a run kept serving.
// Unlike in harsh-worlds.ts, the network may be very slow, and the last fault is never healed.
import { Prng } from "../../../src/base/index.ts";
import { replicaIds } from "../../../src/course/protocol.ts";
import { courseSettings } from "../../../src/course/replica/index.ts";
import type { CourseConfig, RunResult } from "../../../src/course/runner/index.ts";
import { generatedConfig } from "./harsh-worlds.ts";

/** A fault: the events that cause it, and the type of the event that ends it. */
interface Fault {
  readonly events: readonly object[];
  readonly endedBy: "part_end" | "restart" | "resume";
}

/** Generates a config from a seed. Its round trip is at most 2 s, apart from reordered messages. */
export function majorityWorld(seed: string): CourseConfig {
  const random = new Prng(`${seed}/majority world`);
  const replicas = random.integer({ from: 3, to: 9 });
  const oneWayMs = random.pick([0, 20, 60, 150, 250, 500, 1_000]) * random.pick([1, 0.5 + random.float() / 2]);
  const jitterMs = oneWayMs * random.pick([0, 0, 0.2, 0.5, 1]);
  const events: object[] = [];
  let time = random.float() * 8;
  for (let left = random.integer({ from: 0, to: 4 }); left > 0; left--) {
    const fault = randomFault(random, replicas);
    events.push(...fault.events.map((event) => ({ ...event, time })));
    if (left === 1 && fault.endedBy !== "resume") break;
    time += random.pick([0.1, 0.5, 2, 8]) * (0.5 + random.float());
    events.push({ type: fault.endedBy, time });
    time += random.pick([0.1, 2, 5]) * (0.5 + random.float());
  }
  const network = {
    drops: random.pick([0, 0, 0.05, 0.1, 0.2]),
    faults: {
      delay_ms: oneWayMs - jitterMs,
      jitter_ms: jitterMs,
      reorder: random.pick([0, 0, 0.2]),
      reorder_ms: random.pick([10, 300]),
      duplicate: random.pick([0, 0, 0.3]),
    },
  };
  const { settleMs, responseMs } = timeLimits(2 * (oneWayMs + network.faults.reorder * network.faults.reorder_ms));
  const lifetime = Math.ceil(time + settleMs / 1_000) + 5;
  const requests = lifetime * random.pick([2, 5, 5, 15, 15, 50]);
  return generatedConfig(`majority-${seed}`, {
    ...network,
    replicas,
    events,
    lifetime,
    requests,
    end_wait: responseMs / 1_000,
    mix: random.pick([0.2, 0.5, 0.8]),
    shared_keys: random.pick([0, 0, 100]),
    // Two exchanges with each replica per request, and five per second. More than that is a packet storm.
    max_packets: replicas * (4 * requests + 10 * lifetime),
  });
}

/** Chooses a fault that affects only a minority. */
function randomFault(random: Prng, replicas: number): Fault {
  const count = random.integer({ from: 1, to: Math.floor((replicas - 1) / 2) });
  const victims = [random.pick(["leader", "leader", "non_leader"]), ...random.shuffle(replicaIds(replicas))];
  const minority = victims.slice(0, count);
  const [from, to] = random.shuffle([minority, "others"]);
  return random.pick<Fault>([
    { events: minority.map((replica) => ({ type: "kill", replica })), endedBy: "restart" },
    { events: minority.map((replica) => ({ type: "pause", replica })), endedBy: "resume" },
    { events: [{ type: random.pick(["part_easy", "part_hard", "part_hard"]) }], endedBy: "part_end" },
    { events: [{ type: "part_oneway", from, to }], endedBy: "part_end" },
  ]);
}

/** What "keeps serving" means on a network with this round trip. */
function timeLimits(roundTripMs: number): { outageMs: number; settleMs: number; responseMs: number } {
  // A leader that hears nothing steps down after 3 s, and an election may have to be repeated.
  const outageMs = 8_000 + 12 * roundTripMs;
  return { outageMs, settleMs: outageMs + courseSettings.doubtMs, responseMs: 3_000 + 10 * roundTripMs };
}

/**
 * Describes each way in which a run did not keep serving. Between two events of the config, some request must succeed
 * at least every `outageMs`. Pauses are exempt, because clients wait for a paused replica forever. From `settleMs`
 * after the last event, every request must succeed within `responseMs`.
 */
export function livenessViolations(config: CourseConfig, { operations, verdicts }: RunResult): string[] {
  const storm = verdicts.find(({ code }) => code === "packet-storm");
  if (storm !== undefined) return [storm.text];
  const { faults, events, startWaitMs, lifetimeMs } = config;
  const roundTripMs = 2 * (faults.delayMs + faults.jitterMs + faults.reorder * faults.reorderMs);
  const { outageMs, settleMs, responseMs } = timeLimits(roundTripMs);
  const violations: string[] = [];

  const moments = [...events.map(({ atMs }) => atMs), ...operations.flatMap(({ completedAt }) => completedAt ?? [])];
  let previous = startWaitMs;
  for (const at of [...moments, startWaitMs + lifetimeMs].sort((a, b) => a - b)) {
    const isPaused = events.findLast(({ atMs }) => atMs < at)?.type === "pause";
    if (at - previous > outageMs && !isPaused) {
      violations.push(`no request succeeded from ${Math.round(previous)} to ${Math.round(at)} ms`);
    }
    previous = at;
  }

  const settledAt = (events.at(-1)?.atMs ?? startWaitMs) + settleMs;
  const last = operations.filter(({ invokedAt }) => invokedAt >= settledAt);
  const late = last.filter(({ invokedAt, completedAt = Infinity }) => completedAt - invokedAt > responseMs);
  if (last.length === 0) violations.push("the run ended before the cluster had settled");
  if (late.length > 0) {
    violations.push(`${late.length} of the last ${last.length} requests took over ${Math.round(responseMs)} ms`);
  }
  return violations;
}
