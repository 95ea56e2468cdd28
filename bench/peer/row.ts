// A row of the benchmark, and its measurement on two sides in turns.
import { quantile } from "../../src/base/index.ts";
import { progress } from "../command-line.ts";
import type { Figure } from "./report.ts";

/** The value of one figure in one round. More is better only for a rate, whose unit is "/s". A p99 has its samples. */
export type Reading = readonly [figure: string, value: number, unit: string, samples?: readonly number[]];

/** A p99 of fewer samples would rest on fewer than 20 slow ones. */
const P99_SAMPLES_MIN = 2000;

export interface Row<Side> {
  readonly name: string;
  /** One round on one side. It gives the same figures every time. */
  readonly measure: (side: Side) => Promise<readonly Reading[]>;
  /** Servers run for months, so the first seconds, which compile code and fill caches, count on neither side. */
  readonly warmUp?: (side: Side) => Promise<unknown>;
  /** For a row that takes minutes. */
  readonly roundsMax?: number;
}

export interface Pair<Side> {
  readonly keelson: Side;
  readonly peer: Side;
}

/** Warms up all rows, and then measures each. The sides take turns going first. */
export async function measureInTurns<Side>(
  rows: readonly Row<Side>[],
  sides: Pair<Side>,
  { rounds, onRow }: { readonly rounds: number; readonly onRow: (figures: readonly Figure[]) => void },
): Promise<Figure[]> {
  for (const { name, warmUp } of rows) {
    if (warmUp === undefined) continue;
    progress(`warming up: ${name}`);
    for (const side of [sides.keelson, sides.peer]) await warmUp(side);
  }
  const figures: Figure[] = [];
  for (const row of rows) {
    const own = await measureFigures(row, sides, Math.min(rounds, row.roundsMax ?? rounds));
    onRow(own);
    figures.push(...own);
  }
  return figures;
}

async function measureFigures<Side>(
  { name, measure }: Row<Side>,
  sides: Pair<Side>,
  rounds: number,
): Promise<Figure[]> {
  const readings: Pair<Reading[]> = { keelson: [], peer: [] };
  for (let round = 0; round < rounds; round++) {
    progress(`${name}: round ${round + 1} of ${rounds}`);
    const order = round % 2 === 0 ? (["keelson", "peer"] as const) : (["peer", "keelson"] as const);
    for (const side of order) readings[side].push(...(await measure(sides[side])));
  }
  const units = new Map(readings.keelson.map(([figure, , unit]) => [figure, unit]));
  return [...units].map(([figure, unit]) => {
    const valuesOf = (all: readonly Reading[]) => all.flatMap(([one, value]) => (one === figure ? [value] : []));
    const keelson = valuesOf(readings.keelson);
    const peer = valuesOf(readings.peer);
    const pooled = figure === "p99" && { pooled: { keelson: p99Of(readings.keelson), peer: p99Of(readings.peer) } };
    return { row: name, figure, unit, higherIsBetter: unit === "/s", keelson, peer, ...pooled };
  });
}

/** Of all rounds together. NaN: they have too few samples. */
function p99Of(readings: readonly Reading[]): number {
  const all = readings.flatMap(([, , , samples = []]) => samples);
  return all.length < P99_SAMPLES_MIN ? Number.NaN : (quantile(all, 0.99) ?? Number.NaN);
}
