// Measures the simulator's speed on one core. The workloads are a fixed reference cluster (5 replicas, heartbeats every
// 100 ms, 50 operations per second, all checks enabled) with and without faults, and randomly chosen settings. Run it
// through simulator.ts.
import os from "node:os";
import { defaultDatabase, generateSettings, type RunSettings, simulateSeed } from "../src/lab/simulator/index.ts";
import { formatTable } from "../src/platform/terminal/index.ts";

const HEARTBEAT_MS = 100;
const OPERATIONS_PER_SECOND = 50;

const [seconds = 60, runs = 10] = process.argv.slice(2).map(Number);
if (!(seconds > 0 && Number.isInteger(runs) && runs > 0)) {
  process.stderr.write(
    `simulator: expected virtual seconds and a run count, got "${process.argv.slice(2).join(" ")}"\n`,
  );
  process.exit(2);
}

const calm = goalSettings(seconds * 1000);
const members = wholeMembers(calm);
const rows: readonly (readonly [string, (seed: string) => RunSettings])[] = [
  ["core: fixed load, no faults", () => calm],
  ["core: fixed load with faults", (seed) => withFaults(calm, generateSettings(seed))],
  ["core: random settings", (seed) => generateSettings(seed)],
  ["members: fixed load, no faults", () => members],
  ["members: fixed load with faults", (seed) => withFaults(members, generateSettings(seed))],
  ["members: random settings", (seed) => generateSettings(seed, { system: "members" })],
];

const head = [
  "workload",
  "virtual s",
  "operations",
  "events",
  "events/s",
  "simulated seconds per second",
  "slowest run",
  "simulated seconds per CPU second",
];
const measuredRows = rows.map(([name, settings]) => {
  process.stderr.write(`${name}\n`);
  const measureFrom = (first: number) => Array.from({ length: runs }, (_, at) => measure(String(first + at), settings));
  measureFrom(runs + 1); // JIT warm-up, which is negligible in a real batch of seeds
  const results = measureFrom(1);
  const sum = (of: (result: Measured) => number) => results.reduce((total, result) => total + of(result), 0);
  const speed = (result: Measured) => result.virtualMs / result.wallMs;
  const whole = sum((result) => result.virtualMs) / sum((result) => result.wallMs);
  const figures = [
    Math.round(sum((result) => result.virtualMs) / 1000),
    sum((result) => result.operations),
    sum((result) => result.events),
    Math.round((sum((result) => result.events) / sum((result) => result.wallMs)) * 1000),
    Math.round(whole),
    Math.round(Math.min(...results.map(speed))),
    Math.round(sum((result) => result.virtualMs) / sum((result) => result.cpuMs)),
  ];
  return [name, ...figures.map(String)];
});
const [core] = os.cpus();
process.stdout.write(
  `${runs} runs a row, one after the other on one core; Node ${process.version}, ${core?.model ?? "unknown CPU"}\n`,
);
process.stdout.write(`${formatTable({ head, rows: measuredRows })}\n`);

interface Measured {
  readonly virtualMs: number;
  readonly operations: number;
  readonly events: number;
  readonly wallMs: number;
  /**
   * The CPU time of this process, garbage collection included. It depends less on other programs than wall time does.
   */
  readonly cpuMs: number;
}

function measure(seed: string, settings: (seed: string) => RunSettings): Measured {
  const startedAt = performance.now();
  const cpu = process.cpuUsage();
  const { violation, virtualMs, operations, events } = simulateSeed(seed, { settings: settings(seed) });
  const wallMs = performance.now() - startedAt;
  const { user, system } = process.cpuUsage(cpu);
  if (violation !== undefined) throw new Error(`seed ${seed}: ${violation.rule}: ${violation.detail}`);
  return { virtualMs, operations, events, wallMs, cpuMs: (user + system) / 1000 };
}

/** Returns the settings of the reference cluster: no faults, and a message delay of 5 ms. */
function goalSettings(safetyMs: number): RunSettings {
  const nodes = ["n1", "n2", "n3", "n4", "n5"];
  const { process: drawn, clients } = generateSettings("1");
  return {
    nodes,
    voters: nodes,
    raft: { tickMs: HEARTBEAT_MS, electionTimeoutTicks: 10, heartbeatTicks: 1, resendTicks: 2, replication: "eager" },
    clocks: {},
    network: { delayMs: 5, loss: 0, duplication: 0, jitter: 0, jitterMs: 5, holding: 0, heldMaxMs: 0 },
    process: {
      ...drawn,
      gatherMs: 0,
      syncMs: 2,
      applyMs: 0,
      slowness: 0,
      pipelineMax: 4,
      crashAtBoundary: 0,
      syncError: 0,
      snapshotEvery: 1000,
      keepEntries: 100,
    },
    clients: { ...clients, count: 10, keys: 6, reads: 0.5 },
    rates: { operation: 1000 / OPERATIONS_PER_SECOND },
    safetyMs,
    operationsMin: 0,
  };
}

/** Returns the same cluster and load, but with complete database members that use the default limits. */
function wholeMembers(goal: RunSettings): RunSettings {
  const nodes = ["a1", "a2", "a3", "a4", "a5"];
  const { tickMs, electionTimeoutTicks, heartbeatTicks } = goal.raft;
  const raft = {
    ...(tickMs && { tickMs }),
    ...(electionTimeoutTicks && { electionTimeoutTicks }),
    ...(heartbeatTicks && { heartbeatTicks }),
  };
  return { ...goal, nodes, voters: nodes, raft, database: { ...defaultDatabase, backgroundMs: 5, watchers: 3 } };
}

/** Returns the same cluster and load, with the fault settings of a randomly generated run. */
function withFaults(goal: RunSettings, { network, process: processes, rates }: RunSettings): RunSettings {
  return { ...goal, network, process: processes, rates: { ...rates, operation: goal.rates.operation } };
}
