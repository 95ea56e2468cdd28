// Defines a benchmark row (one workload), and measures it alternately on Keelson and on its peers.
import { quantile } from "../../src/base/index.ts";
import { progress } from "../command-line.ts";
import type { Figure } from "./report.ts";

/**
 * The value of one metric in one round. Higher is better only for rates, whose unit is "/s". A p99 reading also carries
 * its latency samples.
 */
export type Reading = readonly [figure: string, value: number, unit: string, samples?: readonly number[]];

/** With fewer samples, the p99 would be based on fewer than 20 slow operations. */
const P99_SAMPLES_MIN = 2000;

export interface Row<Side> {
  readonly name: string;
  /** Runs one round against one product. Must return the same set of metrics every time. */
  readonly measure: (side: Side) => Promise<readonly Reading[]>;
  /** Runs before the measurement, so that JIT compilation and cache warming are excluded for every side. */
  readonly warmUp?: (side: Side) => Promise<unknown>;
  /** Limits the number of rounds, for a workload that takes minutes. */
  readonly roundsMax?: number;
}

export interface Sides<Side> {
  readonly keelson: Side;
  /** By name and version. Each is compared with the same rounds of Keelson. */
  readonly peers: ReadonlyMap<string, Side>;
}

interface TurnOptions<Side> {
  readonly rounds: number;
  readonly onRow: (figures: readonly Figure[]) => void;
  /** Returns false for a row that serves only as a warm-up. */
  readonly isMeasured?: (row: Row<Side>) => boolean;
}

/** Warms up all rows, and then measures each. The sides take turns going first. */
export async function measureInTurns<Side>(
  rows: readonly Row<Side>[],
  sides: Sides<Side>,
  { rounds, onRow, isMeasured = () => true }: TurnOptions<Side>,
): Promise<Figure[]> {
  for (const { name, warmUp } of rows) {
    if (warmUp === undefined) continue;
    progress(`warming up: ${name}`);
    for (const side of [sides.keelson, ...sides.peers.values()]) await warmUp(side);
  }
  const figures: Figure[] = [];
  for (const row of rows.filter(isMeasured)) {
    const own = await measureFigures(row, sides, Math.min(rounds, row.roundsMax ?? rounds));
    onRow(own);
    figures.push(...own);
  }
  return figures;
}

/** Rotates the sides, so that each side goes first equally often. */
export function orderInRound<Side>(sides: readonly Side[], round: number): Side[] {
  const first = round % sides.length;
  return [...sides.slice(first), ...sides.slice(0, first)];
}

async function measureFigures<Side>(
  { name, measure }: Row<Side>,
  sides: Sides<Side>,
  rounds: number,
): Promise<Figure[]> {
  const own = { side: sides.keelson, readings: [] as Reading[] };
  const peers = [...sides.peers].map(([peerName, side]) => ({ peerName, side, readings: [] as Reading[] }));
  for (let round = 0; round < rounds; round++) {
    progress(`${name}: round ${round + 1} of ${rounds}`);
    for (const { side, readings } of orderInRound([own, ...peers], round)) readings.push(...(await measure(side)));
  }
  const units = new Map(own.readings.map(([figure, , unit]) => [figure, unit]));
  return [...units].flatMap(([figure, unit]) => {
    const valuesOf = (all: readonly Reading[]) => all.flatMap(([one, value]) => (one === figure ? [value] : []));
    const metric = { row: name, figure, unit, higherIsBetter: unit === "/s", keelson: valuesOf(own.readings) };
    return peers.map(({ peerName, readings }) => {
      const pooled = figure === "p99" && { pooled: { keelson: p99Of(own.readings), peer: p99Of(readings) } };
      return { ...metric, peerName, peer: valuesOf(readings), ...pooled };
    });
  });
}

/** Returns the p99 over the samples of all rounds, or NaN if there are too few samples. */
function p99Of(readings: readonly Reading[]): number {
  const all = readings.flatMap(([, , , samples = []]) => samples);
  return all.length < P99_SAMPLES_MIN ? Number.NaN : (quantile(all, 0.99) ?? Number.NaN);
}
