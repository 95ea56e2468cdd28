// Reports resource usage for each third of an endurance run, and checks that the peaks stop growing.
import { median } from "../../../../src/base/index.ts";
import { inMib, type Level, thirdsOf } from "../levels.ts";

/** A peak in the last third may exceed the second third's by this much. The log grows in segments of 16 MiB. */
const GROWTH = { factor: 1.15, bytes: 16 * 1024 * 1024 };

export interface Sample extends Level {
  readonly isDuringEvent: boolean;
  /** These three fields cover the interval since the previous sample. The CPU time is the total for all members. */
  readonly cpuSeconds: number;
  readonly puts: number;
  readonly bytes: number;
}

/** Slow readers may use most of a volume, so the peak between events is the more sensitive check. */
const PEAKS: Readonly<Record<string, (sample: Sample) => number>> = {
  "peak memory": ({ memory }) => memory,
  "peak disk use": ({ disk }) => disk,
  "peak disk use between events": ({ disk, isDuringEvent }) => (isDuringEvent ? 0 : disk),
};

/** Compares the last third with the second. The first third is the warm-up. */
export function growthViolations(samples: readonly Sample[]): readonly string[] {
  return Object.entries(PEAKS).flatMap(([name, read]) => {
    const [, second = 0, last = 0] = thirdsOf(samples).map((third) => peakOf(third, read));
    return last > GROWTH.factor * second + GROWTH.bytes ? `${name} grew from ${inMib(second)} to ${inMib(last)}` : [];
  });
}

/** Returns one line for each figure, with its value in each third. */
export function trendLines(samples: readonly Sample[]): readonly string[] {
  const line = (name: string, format: (third: readonly Sample[]) => string): string =>
    `  ${name}: ${thirdsOf(samples).map(format).join(", ")}`;
  return [
    line("written", (third) => inMib(sumOf(third, "bytes"))),
    line("puts", (third) => String(sumOf(third, "puts"))),
    line("CPU time per put", (third) => `${Math.round((1e6 * sumOf(third, "cpuSeconds")) / sumOf(third, "puts"))} µs`),
    line("median memory", (third) => inMib(median(third.map(({ memory }) => memory)) ?? 0)),
    line("median disk use", (third) => inMib(median(third.map(({ disk }) => disk)) ?? 0)),
    ...Object.entries(PEAKS).map(([name, read]) => line(name, (third) => inMib(peakOf(third, read)))),
  ];
}

function peakOf(samples: readonly Sample[], read: (sample: Sample) => number): number {
  return samples.reduce((peak, sample) => Math.max(peak, read(sample)), 0);
}

function sumOf(samples: readonly Sample[], field: "cpuSeconds" | "puts" | "bytes"): number {
  return samples.reduce((sum, sample) => sum + sample[field], 0);
}
