// The command line of `npm run performance` and `npm run reliability`.
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/index.ts";
import { ROOT } from "../../test/support/repository.ts";
import { ETCD_35 } from "../../test/support/system-programs.ts";
import { outdatedFiles, type Page, readMeasurement, writePages } from "./blocks.ts";
import { checkOut, hasUncommittedCode, resolveCommit } from "./checkout.ts";
import { abortOnSignals, parseCount, parseMinutes } from "./command-line.ts";
import { describeStatus, type Evidence, measureParts } from "./measure.ts";
import { isRefusal, type PartName, type Parts, partNames, Refusal } from "./part.ts";

const OPTIONS = `  PART          measure these parts, in this order, even if they have a result
  --minutes N   stop after about N minutes; repeat the command to resume
  --seeds N     seeds of each simulation part (default: the part's own number)
  --jobs N      worker processes of the simulator (default: all cores)
  --etcd DIR    the directory of etcd and etcdctl (default: ${ETCD_35}, then the PATH)
  --commit REV  the commit to measure (default: that of the results, or HEAD with --restart)
  --restart     discard all results of the page first
  --status      measure nothing; show the measured commit, and the parts that have no result
  --write       measure nothing; rewrite the page from the results
  --check       measure nothing; fail if the page differs from the results
  --trial DIR   measure the working tree at a tiny scale, into a copy of the pages in DIR`;

type Flags = ReturnType<typeof parseFlags>;

/**
 * Runs the command. The exit status is 1 if the page is outdated, a part aborted or a result shows a bug, 2 for a usage
 * error, and 130 if the command was interrupted.
 */
export async function runEvidenceCommand<Results>(page: Page<Results>, parts: Parts<Results>): Promise<void> {
  try {
    const flags = parseFlags();
    const pagesRoot = flags.trial === undefined ? ROOT : path.resolve(flags.trial);
    const evidence = { page, parts, pagesRoot };
    namedParts(parts, flags); // rejects a wrong name before anything is checked out
    if (flags.help) printHelp(page, parts);
    else if (flags.check) check(pagesRoot, page);
    else if (flags.write) writePages(pagesRoot, page);
    else if (flags.status) console.log(describeStatus(evidence));
    else await measure(evidence, flags);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    console.error(`${page.name}: ${error.message}`);
    process.exitCode = 2;
  }
}

function parseFlags() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        minutes: { type: "string" },
        seeds: { type: "string" },
        jobs: { type: "string" },
        etcd: { type: "string" },
        commit: { type: "string" },
        trial: { type: "string" },
        restart: { type: "boolean" },
        status: { type: "boolean" },
        write: { type: "boolean" },
        check: { type: "boolean" },
        help: { type: "boolean" },
      },
    });
    const { check, write, trial, ...others } = values;
    const measures = positionals.length > 0 || Object.keys(others).length > 0;
    if ([check, write, measures].filter(Boolean).length > 1)
      throw new Error("--check and --write cannot be combined with each other or with measurement options");
    if (values.status && values.restart) throw new Error("--status and --restart cannot be combined");
    if (trial !== undefined && values.commit !== undefined) throw new Error("--trial and --commit cannot be combined");
    if (trial !== undefined && path.resolve(trial) === ROOT)
      throw new Error("--trial needs a directory other than the clone");
    for (const program of ["etcd", "etcdctl"]) {
      if (values.etcd !== undefined && !existsSync(path.join(values.etcd, program)))
        throw new Error(`--etcd ${values.etcd}: the directory does not contain ${program}`);
    }
    return {
      ...values,
      etcd: path.resolve(values.etcd ?? ETCD_35),
      minutes: parseMinutes(values.minutes),
      seeds: parseCount("--seeds", values.seeds),
      jobs: parseCount("--jobs", values.jobs),
      named: positionals,
    };
  } catch (error) {
    throw new Refusal(messageOf(error));
  }
}

function printHelp<Results>(page: Page<Results>, parts: Parts<Results>): void {
  console.log(`Usage: npm run ${page.name} -- [PART...] [options]\n`);
  console.log(`Measures docs/evidence/${page.name}.md at one commit on one machine, and rewrites its tables.`);
  console.log("By default, it runs the parts that have no result. See docs/internals/releasing.md.\n");
  console.log(`${OPTIONS}\n\nParts, with an estimate of their minutes on two cores:`);
  for (const name of partNames(parts)) {
    const { minutes, canPause } = parts[name];
    console.log(`  ${name.padEnd(19)}${String(minutes).padStart(4)}${canPause ? "  can pause" : ""}`);
  }
}

function check<Results>(root: string, page: Page<Results>): void {
  for (const file of outdatedFiles(root, page).keys()) {
    console.error(`${file} differs from the results: run npm run ${page.name} -- --write`);
    process.exitCode = 1;
  }
}

async function measure<Results>(evidence: Evidence<Results>, flags: Flags): Promise<void> {
  const { page, pagesRoot } = evidence;
  const { restart = false, minutes, seeds, jobs } = flags;
  const isTrial = flags.trial !== undefined;
  const begun = restart ? undefined : readMeasurement(pagesRoot, page).origin;
  const commit = resolveCommit(ROOT, flags.commit ?? begun?.commit ?? "HEAD");
  if (isTrial) copyPages(pagesRoot, page);
  else if (hasUncommittedCode(ROOT)) console.error(`${page.name}: warning: uncommitted changes are not measured`);
  const interrupted = abortOnSignals();
  using checkout = isTrial ? undefined : checkOut(ROOT, commit);
  const codeRoot = checkout?.root ?? ROOT;
  process.env["PATH"] = [path.dirname(process.execPath), flags.etcd, process.env["PATH"]].join(path.delimiter);
  const parts = await loadParts(codeRoot, page);
  const release: string = JSON.parse(readFileSync(path.join(codeRoot, "package.json"), "utf8")).version;
  const code = isTrial ? "the working tree" : `commit ${commit.slice(0, 7)}`;
  console.error(`measuring ${code} for release ${release}, in ${codeRoot}`);
  const hasPassed = await measureParts({
    ...evidence,
    parts,
    named: namedParts(parts, flags),
    commit,
    release,
    isTrial,
    restart,
    minutes,
    seeds,
    jobs,
    interrupted,
  });
  if (interrupted.aborted) process.exitCode = 130;
  else if (!hasPassed) process.exitCode = 1;
}

/** Sets up a checkout and imports the part definitions from it, so that they run that checkout's code. */
async function loadParts<Results>(root: string, page: Page<Results>): Promise<Parts<Results>> {
  const directory = path.join(root, "scripts", "evidence");
  if (!existsSync(path.join(directory, "measure.ts")))
    throw new Refusal("that commit is too old for this command: check it out, and run its own command");
  execFileSync(process.execPath, ["scripts/setup.mjs"], { cwd: root, stdio: "inherit" });
  const module = await import(pathToFileURL(path.join(directory, `${page.name}-parts.ts`)).href);
  return module[`${page.name.toUpperCase()}_PARTS`];
}

function namedParts<Results>(parts: Parts<Results>, { named, seeds }: Flags): PartName<Results>[] {
  const all = partNames(parts);
  const findPart = (word: string): PartName<Results> => {
    const name = all.find((one) => one === word);
    if (name === undefined) throw new Refusal(`no part is named ${word}; valid parts are ${all.join(", ")}`);
    return name;
  };
  const chosen = named.map(findPart);
  if (seeds !== undefined && !(chosen.length === 0 ? all : chosen).some((name) => parts[name].takesSeeds))
    throw new Refusal("--seeds applies only to simulation parts, and none is selected");
  return chosen;
}

/** Copies the pages into a trial directory. Existing copies are kept, so that a trial can be resumed. */
function copyPages<Results>(root: string, page: Page<Results>): void {
  for (const { file = `docs/evidence/${page.name}.md` } of page.blocks)
    if (!existsSync(path.join(root, file))) cpSync(path.join(ROOT, file), path.join(root, file));
}
