// Compares the downtime of Keelson and etcd. Each round starts a new cluster of each product, and injects the same
// faults into both at the same time.
import { availableParallelism, loadavg } from "node:os";
import { Prng, quantile } from "../../../src/base/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { PRODUCTS, type Product } from "../../support/cluster/member-process.ts";
import { etcdVersion } from "../../support/system-programs.ts";
import { NETWORK_FAULTS, type NetworkFault } from "./catalogue.ts";
import { Hosts } from "./hosts.ts";
import { hubJob } from "./hub-job.ts";
import { runTrial, type Trial, VIEWS } from "./trial.ts";

export interface ComparisonOptions {
  readonly seed: number;
  readonly rounds: number;
  /** How many rounds run side by side. */
  readonly parallel: number;
  /** Only the faults whose name contains this. */
  readonly only: string;
}

interface RoundOptions extends Pick<ComparisonOptions, "seed" | "only"> {
  readonly product: Product;
  readonly round: number;
}

type Trials = Readonly<Record<Product, readonly Trial[]>>;

/** A control case, which shows how much of the measured downtime is caused by load on the machine. */
const NO_FAULT: NetworkFault = { name: "no fault", begin: () => Promise.resolve() };
/**
 * Longer than the 5 s after which Keelson closes a silent connection. The duration varies, so that healing is not
 * aligned with any retry timer.
 */
const DURATION_MS = { from: 7000, to: 9000 };
const LIMIT_MS = 20_000;
/** Medians that differ by less count as equal. */
const TOLERANCE_MS = 300;
const PHASES = ["during", "after"] as const;
const COLUMNS = PHASES.flatMap((phase) => VIEWS.map((view) => ({ phase, view })));

const runRoundOnHub = hubJob(import.meta, runRound);

export function faultsNamed(part: string): readonly NetworkFault[] {
  return [NO_FAULT, ...NETWORK_FAULTS].filter(({ name }) => name.includes(part));
}

/**
 * Runs the comparison. `text` is a Markdown report with the run's conditions, the results and both products'
 * violations. `violations` lists only Keelson's violations.
 */
export async function compareProducts(
  options: ComparisonOptions,
  onProgress: (line: string) => void,
): Promise<{ readonly text: string; readonly violations: readonly string[] }> {
  const { seed, rounds, parallel, only } = options;
  const began = performance.now();
  const trials = { keelson: [] as Trial[], etcd: [] as Trial[] };
  const loads: number[] = [];
  const noteProgress = (line: string): void => {
    loads.push(loadavg()[0] ?? 0);
    onProgress(line);
  };
  const run = async (product: Product, round: number): Promise<void> => {
    const done = await runRoundOnHub({ product, round, seed, only }, noteProgress);
    trials[product].push(...done);
  };
  const pending = Array.from({ length: rounds }, (_, index) => index + 1).values();
  const work = async (): Promise<void> => {
    for (const round of pending) await Promise.all([run("keelson", round), run("etcd", round)]);
  };
  await Promise.all(Array.from({ length: parallel }, work));
  const violationsOf = (product: Product): readonly string[] =>
    trials[product].flatMap(({ violations }) => violations.map((violation) => `${product}: ${violation}`));
  const text = [
    `Seconds without service, Keelson / etcd ${etcdVersion()}: medians of ${rounds} rounds, ${Math.min(parallel, rounds)} at a time, seed ${seed}.`,
    `It took ${((performance.now() - began) / 60_000).toFixed(1)} minutes on ${availableParallelism()} cores, at a median load of ${quantile(loads, 0.5)?.toFixed(1)}.`,
    `Bold: Keelson's median is more than ${seconds(TOLERANCE_MS)} s longer.`,
    "",
    tableOf(trials),
    "",
    ...PRODUCTS.flatMap(violationsOf),
  ].join("\n");
  return { text: text.trimEnd(), violations: violationsOf("keelson") };
}

/** Injects each fault once into a cluster with mTLS. */
async function runRound(options: RoundOptions, onProgress: (line: string) => void): Promise<readonly Trial[]> {
  const { product, round, seed, only } = options;
  await using hosts = await Hosts.create(3);
  const cluster = await Cluster.start({ product, hosts: hosts.members, secure: true });
  const trials: Trial[] = [];
  try {
    for (const fault of faultsNamed(only)) {
      const durationMs = new Prng(`comparison/${seed}/${round}/${fault.name}`).integer(DURATION_MS);
      const trial = await runTrial(cluster, hosts, { fault, durationMs, limitMs: LIMIT_MS });
      trials.push(trial);
      const [during, after] = PHASES.map((phase) =>
        VIEWS.map((view) => seconds(trial.downtime[phase][view])).join(" "),
      );
      onProgress(`round ${round}, ${product}, ${fault.name}: during ${during}, after ${after}, ${trial.hits} hits`);
      if (trial.violations.length > 0) await cluster.restart(); // clear stuck connections before the next fault
    }
  } finally {
    await cluster.stop();
  }
  return trials;
}

/** A row for each fault, with the medians of both products. */
function tableOf(trials: Trials): string {
  const rows = [...new Set(trials.keelson.map(({ fault }) => fault))].map((name) => {
    const cells = COLUMNS.map(({ phase, view }) => {
      const median = (product: Product): number =>
        quantile(
          trials[product].filter(({ fault }) => fault === name).map(({ downtime }) => downtime[phase][view]),
          0.5,
        ) ?? 0;
      const cell = `${seconds(median("keelson"))} / ${seconds(median("etcd"))}`;
      return median("keelson") > median("etcd") + TOLERANCE_MS ? `**${cell}**` : cell;
    });
    return `| ${name} | ${cells.join(" | ")} |`;
  });
  const head =
    "| fault | during: any member | during: Keelson client | during: etcd3 | after: every member | after: Keelson client | after: etcd3 |";
  return [head, `|---|${"---:|".repeat(COLUMNS.length)}`, ...rows].join("\n");
}

function seconds(ms: number): string {
  return Number.isFinite(ms) ? (ms / 1000).toFixed(1) : `>${LIMIT_MS / 1000}`;
}
