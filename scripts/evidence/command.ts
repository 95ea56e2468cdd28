// The command line of `npm run performance` and `npm run reliability`: measures the parts that have no result yet, and rewrites the page.
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { messageOf, stackOf } from "../../src/base/index.ts";
import { writeReportFile } from "../../src/lab/shards/index.ts";
import { ROOT } from "../../test/support/repository.ts";
import { ETCD_35 } from "../../test/support/system-programs.ts";
import { type Measurement, outdatedFiles, type Page, readMeasurement, resultsFileOf } from "./blocks.ts";
import { headOf, whyNotCodeOf } from "./measured-code.ts";
import { type Part, type Parts, Refusal, runCommand, type Sitting } from "./part.ts";

const MINUTE_MS = 60_000;
/** A week. Node's timers last less than 25 days. */
const MINUTES_MAX = 10_080;

const OPTIONS = `  PART         measure only these parts, even if they have a result
  --minutes N  stop after about N minutes; the same command continues
  --restart    begin at the current commit, and discard earlier results
  --write      measure nothing; rewrite the page from the results
  --check      measure nothing; fail if the page differs from the results
  --trial DIR  measure at a tiny scale into a copy of the pages in DIR; the code may be uncommitted`;

type Flags = ReturnType<typeof parseFlags>;

/** Exit status 1: the page is outdated, a part broke off, or a result shows a mistake. 2: refused. */
export async function runEvidenceCommand<Results>(page: Page<Results>, parts: Parts<Results>): Promise<void> {
  try {
    const flags = parseFlags();
    const root = flags.trial === undefined ? ROOT : path.resolve(flags.trial);
    if (flags.help) printHelp(page, parts);
    else if (flags.check) check(root, page);
    else if (flags.write) write(root, page);
    else await measure(root, page, parts, flags);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    console.error(`${page.name}: ${error.message}`);
    process.exitCode = 2;
  }
}

function parseFlags() {
  const [on, text] = [{ type: "boolean" }, { type: "string" }] as const;
  const options = { minutes: text, trial: text, restart: on, write: on, check: on, help: on };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const { check, write, restart, minutes = `${MINUTES_MAX}` } = values;
    if (!(Number(minutes) > 0 && Number(minutes) <= MINUTES_MAX))
      throw new Error(`--minutes ${minutes}: allowed is a number above 0, up to ${MINUTES_MAX}`);
    if ([check, write, restart || values.minutes || positionals[0]].filter(Boolean).length > 1)
      throw new Error("--check and --write exclude each other, and the options of a measurement");
    if (values.trial !== undefined && path.resolve(values.trial) === ROOT)
      throw new Error("--trial needs a directory other than the clone");
    return { ...values, minutes: Number(minutes), named: positionals };
  } catch (error) {
    throw new Refusal(messageOf(error));
  }
}

function printHelp<Results>(page: Page<Results>, parts: Parts<Results>): void {
  console.log(`Usage: npm run ${page.name} -- [PART...] [options]\n`);
  console.log(
    `Measures the parts of docs/${page.name}.md that have no result yet, and rewrites its tables.\n\n${OPTIONS}\n`,
  );
  console.log("Parts, with an estimate of their minutes on two cores:");
  for (const name of namesOf(parts))
    console.log(
      `  ${name.padEnd(15)}${`${parts[name].minutes}`.padStart(4)}${parts[name].canPause ? "  can pause" : ""}`,
    );
}

function check<Results>(root: string, page: Page<Results>): void {
  for (const file of outdatedFiles(root, page).keys()) {
    console.error(`${file} differs from the results: run npm run ${page.name} -- --write`);
    process.exitCode = 1;
  }
}

function write<Results>(root: string, page: Page<Results>): void {
  for (const [file, text] of outdatedFiles(root, page)) writeFileSync(path.join(root, file), text);
}

async function measure<Results>(root: string, page: Page<Results>, parts: Parts<Results>, flags: Flags): Promise<void> {
  const isTrial = flags.trial !== undefined;
  const unknown = flags.named.find((name) => !Object.hasOwn(parts, name));
  if (unknown !== undefined) throw new Refusal(`no part is named ${unknown}; allowed are ${namesOf(parts).join(", ")}`);
  if (isTrial) copyPages(root, page);
  const machine = describeMachine(page);
  const earlier = flags.restart ? undefined : readMeasurement(root, page);
  if (earlier === undefined && !flags.restart && !isTrial)
    throw new Refusal("no measurement has begun; --restart begins one, and --help shows how long it takes");
  const measurement: Measurement<Results> = earlier ?? {
    commit: headOf(ROOT),
    machine,
    results: {},
  };
  const requireSame = (): void => {
    if (!isTrial) requireSameOrigin(measurement, machine);
  };
  requireSame();
  const resultsFile = resultsFileOf(root, page);
  const unfinished = path.join(path.dirname(resultsFile), "unfinished");
  const save = (): void => {
    writeReportFile(resultsFile, measurement);
    write(root, page);
  };
  if (earlier === undefined) rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished, { recursive: true });
  save();

  process.env["PATH"] = [path.dirname(process.execPath), ETCD_35, process.env["PATH"]].join(path.delimiter);
  await runCommand("node scripts/setup.mjs"); // without a current bundle, the programs would start more slowly
  const timeUp = AbortSignal.timeout(Math.ceil(flags.minutes * MINUTE_MS));
  const endMs = performance.now() + flags.minutes * MINUTE_MS;
  const scale: Sitting["scale"] = (real, tiny) => (isTrial ? tiny : real);
  const isMissing = (name: keyof Results): boolean => measurement.results[name] === undefined;
  for (const name of namesOf(parts).filter(flags.named.length > 0 ? (one) => flags.named.includes(one) : isMissing)) {
    const part = parts[name];
    const neededMs = part.canPause || isTrial ? 0 : part.minutes * MINUTE_MS;
    if (timeUp.aborted || performance.now() + neededMs > endMs) continue;
    const directory = path.join(unfinished, name);
    const result = await measurePart(name, part, { scale, timeUp, unfinished: directory });
    requireSame(); // the code may have been edited meanwhile
    if (result === undefined) continue;
    const meanwhile = readMeasurement(root, page); // a second command may measure other parts
    if (meanwhile?.commit === measurement.commit) Object.assign(measurement.results, meanwhile.results);
    measurement.results[name] = result;
    save();
    rmSync(directory, { recursive: true });
  }
  reportState(measurement, parts);
  if (!namesOf(parts).some(isMissing) && readdirSync(unfinished).length === 0) removeAllBut(resultsFile);
}

/** Undefined: paused, or broken off. An error of one part doesn't end a sitting, which may run unattended for hours. */
async function measurePart<Result>(name: string, part: Part<Result>, sitting: Sitting): Promise<Result | undefined> {
  console.error(`${name}:`);
  mkdirSync(sitting.unfinished, { recursive: true });
  const beganMs = performance.now();
  try {
    const result = await part.measure(sitting);
    const minutes = ((performance.now() - beganMs) / MINUTE_MS).toFixed(1);
    console.error(`  ${result === undefined ? "paused" : "done"} after ${minutes} min`);
    return result;
  } catch (error) {
    console.error(`  NO RESULT: ${error instanceof Refusal ? error.message : stackOf(error)}`);
    process.exitCode = 1;
    return undefined;
  }
}

/** The page names one commit and one machine. */
function requireSameOrigin({ commit, machine }: Measurement<unknown>, current: string): void {
  const reason = whyNotCodeOf(ROOT, commit);
  if (reason !== undefined) throw new Refusal(reason);
  if (machine !== current)
    throw new Refusal(`the results are from ${machine}, not ${current}: continue there, or use --restart`);
}

function reportState<Results>({ results }: Measurement<Results>, parts: Parts<Results>): void {
  const missing = namesOf(parts).filter((name) => results[name] === undefined);
  const failed = namesOf(parts).filter((name) => {
    const result: Results[typeof name] | undefined = results[name];
    return result !== undefined && parts[name].hasFailed?.(result);
  });
  const listed = missing.map((name) => `${name} (${parts[name].minutes} min)`);
  console.log(missing.length === 0 ? "all parts are measured" : `still to measure: ${listed.join(", ")}`);
  if (failed.length === 0) return;
  console.log(`FAILED: ${failed.join(", ")}; the results have the details`);
  process.exitCode = 1;
}

/** A trial that continues keeps its copy. */
function copyPages<Results>(root: string, page: Page<Results>): void {
  for (const { file = `docs/${page.name}.md` } of page.blocks)
    if (!existsSync(path.join(root, file))) cpSync(path.join(ROOT, file), path.join(root, file));
}

/** The other files beside it are data of earlier runs. */
function removeAllBut(file: string): void {
  const directory = path.dirname(file);
  for (const name of readdirSync(directory))
    if (name !== path.basename(file)) rmSync(path.join(directory, name), { recursive: true });
}

function describeMachine({ isTimed }: { readonly isTimed: boolean }): string {
  const node = `Node ${process.versions.node}`;
  return isTimed ? `${os.availableParallelism()} cores of ${os.cpus()[0]?.model.trim()} with ${node}` : node;
}

function namesOf<Results>(parts: Parts<Results>): (keyof Results & string)[] {
  return Object.keys(parts) as (keyof Results & string)[];
}
