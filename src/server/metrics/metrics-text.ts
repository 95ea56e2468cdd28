// The text of a scrape, written in slices.
//
// Problem: the text has over 1,500 series, and takes about 25 ms of CPU time. On a machine so overloaded that a member
// gets a fortieth of a core, that is a whole election timeout without a heartbeat, at every scrape. etcd's scrapes run
// beside its heartbeats.
//
// Idea: let the event loop turn after every few ms. These are ms of the clock, so the slices shrink with the member's
// share of the CPU.
import { setImmediate as nextTurn } from "node:timers/promises";
import { type Metric, Registry } from "prom-client";

const SLICE_MS = 2;
/** Series per step. The counter of calls by method and code has about 900. */
const STEP_SERIES = 50;
/** HELP and TYPE. */
const HEADER_LINES = 2;

/** Returns what `registry.metrics()` does, except that metrics are read in different turns. */
export async function metricsText(registry: Registry, now = () => performance.now()): Promise<string> {
  const families: string[] = [];
  let sliceEnd = now() + SLICE_MS;
  for (const { name } of registry.getMetricsAsArray()) {
    const family = await registry.getSingleMetric(name)?.get();
    if (family === undefined) continue;
    const lines: string[] = [];
    for (let from = 0; from === 0 || from < family.values.length; from += STEP_SERIES) {
      const part = await linesOf({ ...family, values: family.values.slice(from, from + STEP_SERIES) });
      lines.push(...(from === 0 ? part : part.slice(HEADER_LINES)));
      if (now() < sliceEnd) continue;
      await nextTurn();
      sliceEnd = now() + SLICE_MS;
    }
    families.push(lines.join("\n"));
  }
  return `${families.join("\n\n")}\n`;
}

/** prom-client formats only what is in a registry, and uses only `name` and `get` of it. */
async function linesOf(family: Awaited<ReturnType<Metric["get"]>>): Promise<readonly string[]> {
  const registry = new Registry();
  registry.registerMetric({ name: family.name, get: () => family } as unknown as Metric);
  return (await registry.getSingleMetricAsString(family.name)).split("\n");
}
