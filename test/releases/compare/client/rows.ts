// The client table. Each row is a test for the build's own `keelson/testing`, so its durations are in virtual time.
import assert from "node:assert/strict";
import type { Client } from "../../../../src/client/index.ts";
import type { CompleteSimulation } from "../../../../src/testing/index.ts";
import { type Library, loadEntryPoint } from "../library.ts";
import { labelOf, type Outcome, problemsIn, problemsOf } from "../outcome.ts";
import { divide, type Row, type RowRequest, type RowResults } from "../row.ts";
import { CLUSTER_STATES, type ClusterState, LEAD_MS, LOADS, type Load } from "./conditions.ts";
import { EXCLUSIVE_OPERATIONS, OPERATIONS } from "./operations.ts";

const SEEDS_PER_ROUND = 3;
/** The simulated network delays some packets by up to 50 ms. */
const TOLERANCE = { factor: 1.25, marginMs: 75 };
/** An operation that has not ended by then hangs. It is less than a lock's TTL, so a leaked lock is still held. */
const LIMIT_MS = 30_000;
/** The cell for the calls of the load itself. It has all their problems, and the duration of the slowest call. */
const LOAD_CELL = "load";

interface Conditions {
  readonly state: ClusterState;
  readonly load: Load | undefined;
}

export const CLIENT_ROWS: readonly Row[] = Object.entries(CLUSTER_STATES).flatMap(([stateName, state]) =>
  Object.entries(LOADS)
    .filter(([, load]) => load === undefined || load.states.includes(stateName))
    .map(([loadName, load]) => ({
      name: `client/${stateName}/${loadName}`,
      ...divide({ ...OPERATIONS, [LOAD_CELL]: undefined }, (_, name) =>
        load === undefined ? name !== LOAD_CELL : !(name in EXCLUSIVE_OPERATIONS),
      ),
      isSimulated: true,
      tolerance: TOLERANCE,
      run: (request: RowRequest) => runRow({ state, load }, request),
    })),
);

async function runRow(conditions: Conditions, { directory, operations, round }: RowRequest): Promise<RowResults> {
  const library = await loadEntryPoint(directory, "keelson");
  const { simulate } = await loadEntryPoint(directory, "keelson/testing");
  const seeds: ReadonlyMap<string, Outcome>[] = [];
  // `simulate` runs some seeds twice, but calls `onSeed` once.
  let latest: ReadonlyMap<string, Outcome>;
  const options = { seeds: SEEDS_PER_ROUND, firstSeed: 1 + round * SEEDS_PER_ROUND, onSeed: () => seeds.push(latest) };
  await simulate(options, async (sim) => {
    latest = await runSeed(sim, conditions, { library, operations });
  });
  const outcomesOf = (name: string) => seeds.map((seed) => seed.get(name) ?? assert.fail(`${name} has no outcome`));
  return Object.fromEntries(operations.map((name) => [name, { outcomes: outcomesOf(name) }]));
}

async function runSeed(
  sim: CompleteSimulation,
  { state, load }: Conditions,
  { library, operations }: { readonly library: Library["keelson"]; readonly operations: readonly string[] },
): Promise<ReadonlyMap<string, Outcome>> {
  await sim.sleep(2000); // the cluster raises its version
  const other = await connectToLeader(sim);
  const shared = await connectToLeader(sim);
  const started = Promise.withResolvers<void>();
  const hung = started.promise.then(() => sim.sleep(LIMIT_MS));
  const measure = async (call: Promise<unknown>): Promise<Outcome> => {
    const beganMs = performance.now();
    const problems = await Promise.race([problemsOf(() => call), hung]);
    return { problems: problems ?? [{ kind: "hang" }], durationMs: performance.now() - beganMs };
  };

  const cells = [];
  for (const [name, operation] of Object.entries(OPERATIONS).filter(([each]) => operations.includes(each))) {
    const key = `${name}:`;
    await other.put(key, "1");
    const checks: (() => unknown)[] = [];
    const prepared = Promise.withResolvers<void>();
    const running = operation({
      ...library,
      client: load === undefined ? await connectToLeader(sim) : shared,
      other,
      key,
      options: {},
      sleep: (ms) => sim.sleep(ms),
      afterwards: (check) => checks.push(check),
      start: () => {
        prepared.resolve();
        return started.promise;
      },
    });
    await Promise.race([prepared.promise, running.then(() => assert.fail(`${name} did not call start`))]);
    cells.push({ name, checks, measured: started.promise.then(() => measure(running)) });
  }

  const loadCalls: Promise<Outcome>[] = [];
  const leader = sim.leader ?? assert.fail("the cluster has no leader");
  await Promise.all([
    state(sim, leader),
    load?.run(sim, shared, (call) => loadCalls.push(measure(call))),
    sim.sleep(LEAD_MS).then(started.resolve),
    hung,
  ]);

  const outcomes = new Map([[LOAD_CELL, combined(await Promise.all(loadCalls))]]);
  for (const { name, checks, measured } of cells) {
    const { problems, durationMs } = await measured;
    const failedChecks = await Promise.all(checks.map(problemsOf));
    outcomes.set(name, { problems: [...problems, ...failedChecks.flat()], durationMs });
  }
  return outcomes;
}

/** A client chooses its member at random. Fixing the choice makes different seeds and builds comparable. */
async function connectToLeader(sim: CompleteSimulation): Promise<Client> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const client = sim.client();
    const { header, leader } = await client.maintenance.status();
    if (header.memberId === leader) return client;
    client.close();
  }
  throw new Error("no client has connected to the leader");
}

function combined(outcomes: readonly Outcome[]): Outcome {
  const byLabel = new Map(problemsIn(outcomes).map((problem) => [labelOf(problem), problem]));
  return { problems: [...byLabel.values()], durationMs: Math.max(0, ...outcomes.map(({ durationMs }) => durationMs)) };
}
