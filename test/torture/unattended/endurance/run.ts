// The endurance test: the cluster of the unattended operation test, on small volumes and under writes at full speed.
import assert from "node:assert/strict";
import { cpuSeconds } from "../../../../bench/peer/usage.ts";
import { messageOf } from "../../../../src/base/index.ts";
import { Client } from "../../../../src/client/index.ts";
import { hubJob } from "../../network/hub-job.ts";
import { inMib, largestMemory } from "../levels.ts";
import { checkSideEffects, type OnProgress, violationLines, withLogDirectory } from "../run.ts";
import { Site } from "../site.ts";
import { ENDURANCE_EVENTS } from "./events.ts";
import { EXPIRING, Load } from "./load.ts";
import { growthViolations, type Sample, trendLines } from "./trend.ts";

/** As in the Helm chart. */
const QUOTAS_PER_VOLUME = 4;
const LIVE_SHARE = 1 / 8;
const RETENTION = "--auto-compaction-retention=10s";
const SAMPLE_MS = 500;
/** With fewer rounds, a third of the run might lack one of the events, and its peaks could not be compared. */
const TREND_ROUNDS_MIN = 6;

export interface EnduranceOptions {
  readonly seed: number;
  /** The run ends with the first complete round of events after this time. */
  readonly seconds: number;
  /** The run continues past `seconds` until it has completed this many rounds. */
  readonly roundsMin?: number;
  readonly quotaBytes: number;
  /** The built checkout of another release to run. */
  readonly checkout?: string | undefined;
}

export interface EnduranceResult {
  readonly seconds: number;
  readonly rounds: number;
  readonly writtenBytes: number;
  /** The name and the outcome of each event. */
  readonly outcomes: readonly string[];
  readonly samples: readonly Sample[];
  readonly violations: readonly string[];
  readonly logDirectory?: string;
}

/** Runs in private namespaces. The members' logs are kept if the run fails. */
export function endurance(options: EnduranceOptions, onProgress: OnProgress = () => {}): Promise<EnduranceResult> {
  return withLogDirectory((logDirectory) => enduranceOnHub({ ...options, logDirectory }, onProgress));
}

const enduranceOnHub = hubJob(import.meta, playEndurance);

async function playEndurance(
  options: EnduranceOptions & { readonly logDirectory: string },
  onProgress: OnProgress,
): Promise<EnduranceResult> {
  const { seed, quotaBytes, checkout, roundsMin = 1 } = options;
  const volumeBytes = QUOTAS_PER_VOLUME * quotaBytes;
  const began = performance.now();
  const elapsed = (): number => (performance.now() - began) / 1000;
  const machine = { volumeBytes, checkout, hasMemoryLimit: false };
  await using site = new Site({ ...options, bytesPerSecond: 100_000, machine, flags: [RETENTION] });
  await using client = new Client({ endpoints: site.pods.map(({ clientUrl }) => clientUrl) });
  using load = new Load(client, {
    seed,
    liveBytes: LIVE_SHARE * quotaBytes,
    violate: (text) => site.violations.add(text),
  });
  const scene = { site, load, written: (volumes: number) => awaitWrites(site, load, volumes * volumeBytes) };

  let event: string | undefined;
  const takeSample = sampler(site, load);
  const samples: Sample[] = [];
  const sampling = setInterval(() => samples.push({ ...takeSample(), isDuringEvent: event !== undefined }), SAMPLE_MS);
  const outcomes: string[] = [];
  let rounds = 0;
  try {
    await site.recovery();
    do {
      for (const [name, play] of site.random.shuffle(Object.entries(ENDURANCE_EVENTS))) {
        load.resume();
        await scene.written(rounds === 0 ? 0.1 : 0.5); // the first round is short, because it is part of the CI gate
        event = name;
        const outcome = `${name}: ${await play(scene)}`;
        await verify(site, load);
        checkSideEffects(site, `during or before ${name}`);
        event = undefined;
        outcomes.push(outcome);
        onProgress(`${outcome}; ${inMib(load.bytes)} written`);
      }
      rounds++;
    } while ((elapsed() < options.seconds || rounds < roundsMin) && site.violations.size === 0);
    for (const pod of site.pods) await site.until("all TTL keys expire", async () => (await pod.count(EXPIRING)) === 0);
  } catch (error) {
    const when = event === undefined ? "between events" : `during ${event}`;
    site.violations.add(`${when}: ${messageOf(error)}`);
    checkSideEffects(site, when);
  }
  clearInterval(sampling);
  const violations = [...site.violations, ...(rounds >= TREND_ROUNDS_MIN ? growthViolations(samples) : [])];
  return { seconds: elapsed(), rounds, writtenBytes: load.bytes, outcomes, samples, violations };
}

/** Resolves when the load has written `bytes` more. Rejects if writes stop, or a member exits. */
async function awaitWrites(site: Site, load: Load, bytes: number): Promise<void> {
  const hasExit = (): boolean => site.pods.some(({ exits }) => exits.length > 0);
  const targetBytes = load.bytes + bytes;
  while (load.bytes < targetBytes) {
    const bytesBefore = load.bytes;
    await site.until("writes are acknowledged", () => load.bytes > bytesBefore || hasExit());
    assert.ok(!hasExit(), "a member exited without being killed");
  }
}

/** Pauses the load until all members have caught up, and checks their data. */
async function verify(site: Site, load: Load): Promise<void> {
  load.pause();
  await site.until("all writes have completed", () => load.isPaused);
  await site.recovery();
  await site.until("the keys can be read", () => load.verify());
  const hashes = await site.until("the members have the same compaction revision", async () => {
    const { header } = await site.shuffledPods()[0].call("maintenance/status");
    const responses = await Promise.all(
      site.pods.map((pod) => pod.call("maintenance/hashkv", { revision: header.revision })),
    );
    const areComparable = new Set(responses.map((response) => response.compact_revision)).size === 1;
    return areComparable && responses.map(({ hash }) => hash ?? assert.fail("the response has no hash"));
  });
  if (new Set(hashes).size > 1) site.violations.add(`the members' hashes differ: ${hashes}`);
}

/** Returns a function that takes the next sample. A volume's used space includes deleted files that are still open. */
function sampler({ pods }: Site, load: Load): () => Omit<Sample, "isDuringEvent"> {
  const cpuByPid = new Map<number | undefined, number>();
  let previous = { puts: 0, bytes: 0, cpu: 0 };
  return () => {
    for (const { pid } of pods) cpuByPid.set(pid, cpuSeconds([pid]));
    const totals = {
      puts: load.puts,
      bytes: load.bytes,
      cpu: [...cpuByPid.values()].reduce((sum, each) => sum + each, 0),
    };
    const sample = {
      memory: largestMemory(pods),
      disk: Math.max(...pods.map(({ volume }) => volume.usedBytes)),
      cpuSeconds: totals.cpu - previous.cpu,
      puts: totals.puts - previous.puts,
      bytes: totals.bytes - previous.bytes,
    };
    previous = totals;
    return sample;
  };
}

export function enduranceSummary(result: EnduranceResult, { seed, quotaBytes }: EnduranceOptions): string {
  const { seconds, rounds, writtenBytes, outcomes, samples } = result;
  const liveBytes = LIVE_SHARE * quotaBytes;
  const grouped = Map.groupBy(outcomes.toSorted(), (outcome) => outcome);
  return [
    `seed ${seed}: ${outcomes.length} events in ${Math.round(seconds)} s`,
    `live data: ${inMib(liveBytes)}; quota: ${inMib(quotaBytes)}; volumes: ${inMib(QUOTAS_PER_VOLUME * quotaBytes)}`,
    `acknowledged: ${inMib(writtenBytes)}, ${Math.round(writtenBytes / liveBytes)} times the live data`,
    ...[...grouped].map(([outcome, { length }]) => `  ${outcome} (${length})`),
    "by thirds of the run (CPU time of all members; memory and disk use of the largest member):",
    ...trendLines(samples),
    rounds < TREND_ROUNDS_MIN
      ? `growth was not checked, because that needs ${TREND_ROUNDS_MIN} rounds of events`
      : `growth was checked over ${rounds} rounds of events`,
    ...violationLines(result),
  ].join("\n");
}
