// Formats the report of a torture run.

import { quantile } from "../../src/base/index.ts";
import type { Trial } from "./network/trial.ts";
import type { Outages } from "./outages.ts";
import type { TortureOptions, TortureResult } from "./run.ts";

/** Returns the statistics, and any violations together with a replay command. */
export function summary(result: TortureResult, options: TortureOptions): string {
  const { faults } = result;
  const { product, seed, hosts } = options;
  return [
    `${product}, seed ${seed}, ${hosts === true ? "in network namespaces" : "on loopback"}, ${result.seconds.toFixed(0)} s`,
    `faults: ${faults.kills} kills (${faults.leaderKills} times the leader), ${faults.stops} stops, ${faults.partitions} ${hosts === true ? "network faults" : "partitions"}, ${faults.replacements} members replaced, ${faults.defragmentations} defragmentations`,
    `operations: ${result.operations}, including ${result.acknowledgedWrites} acknowledged writes and ${result.unknown} of unknown outcome`,
    `multi-key transactions: ${result.transactions}; serializable reads: ${result.serializableReads}; leases: ${result.leases}`,
    `compactions: ${result.compactions}; watches cancelled by a compaction: ${result.gaps}; snapshots installed: ${result.snapshotsInstalled}`,
    `watchers: ${result.watchStreams} streams, ${result.revisions} revisions`,
    ...outageLines(result.outages),
    ...trialLines(result.trials),
    `violations: ${result.violations.length}`,
    ...result.violations,
    ...(result.violations.length === 0
      ? []
      : [
          `data and logs: ${result.directory}`,
          `replay (the timing differs): node test/torture/torture.ts ${flagsOf(options).join(" ")}`,
        ]),
  ].join("\n");
}

function outageLines(outages: readonly Outages[]): readonly string[] {
  return table(
    "outages, from the fault to the first acknowledgement of a write sent after it, in ms (count, median, p99, worst):",
    outages.map(({ kind, count, median, p99, worst }) => [kind, count, median, p99, worst]),
  );
}

function trialLines(trials: readonly Trial[]): readonly string[] {
  return table(
    "network faults (count, packets and queries hit), and the time without service after healing, in ms (median, worst):",
    [...Map.groupBy(trials, ({ fault }) => fault)].map(([fault, own]) => {
      const times = own.map(({ downtime }) => Math.max(...Object.values(downtime.after)));
      return [
        fault,
        own.length,
        own.reduce((sum, { hits }) => sum + hits, 0),
        quantile(times, 0.5) ?? 0,
        Math.max(...times),
      ];
    }),
  );
}

function table(heading: string, rows: readonly (readonly [string, ...number[]])[]): readonly string[] {
  const width = Math.max(...rows.map(([name]) => name.length));
  const lines = rows.map(
    ([name, ...values]) =>
      `  ${name.padEnd(width)} ${values.map((value) => (Number.isFinite(value) ? value.toFixed(0) : "never").padStart(7)).join("")}`,
  );
  return rows.length === 0 ? [] : [heading, ...lines];
}

function flagsOf({ product, seed, until, hosts, size, clients, secure }: TortureOptions): readonly string[] {
  return [
    `--product ${product}`,
    "kills" in until ? `--kills ${until.kills}` : `--network-faults ${until.networkFaults}`,
    `--seed ${seed}`,
    ...(size === undefined ? [] : [`--size ${size}`]),
    ...(clients === undefined ? [] : [`--clients ${clients}`]),
    ...(secure === true ? ["--secure"] : []),
    ...(hosts === true ? [] : ["--loopback"]),
  ];
}
