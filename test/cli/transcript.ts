// The transcript of a program's output for each line of the script.
import { type Outcome, runProgram } from "../support/run-program.ts";
import { SCRIPT, type Step } from "./script.ts";

export interface Program {
  readonly command: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** One line of the script and its result. */
export interface Entry {
  readonly words: string;
  readonly stdout: string;
  /** Excludes etcdctl's log lines. */
  readonly stderr: string;
  readonly failed: boolean;
}

/**
 * Runs the whole script, and masks values that vary between runs: lease IDs become L1, L2 and so on, remaining TTLs
 * become "left", and the Raft term becomes T.
 */
export async function transcript(
  program: Program,
  { directory }: { readonly directory: string },
): Promise<readonly Entry[]> {
  const leases: string[] = [];
  const entries: Entry[] = [];
  for (const step of SCRIPT) {
    const outcome = await runStep(program, { step, leases, directory });
    const lease = leaseIn(step, outcome.stdout);
    if (lease !== undefined) leases.push(lease);
    entries.push({
      words: step.words,
      stdout: masked(outcome.stdout, leases, step),
      stderr: masked(outcome.stderr, leases, step).replaceAll(/^(?:\{"level".*)?\n?/gm, ""),
      failed: outcome.status !== 0,
    });
  }
  return entries;
}

async function runStep(
  { command, environment }: Program,
  { step, leases, directory }: { readonly step: Step; readonly leases: readonly string[]; readonly directory: string },
): Promise<Outcome> {
  const line = step.words
    .split(" ")
    .map((word) => (word === "''" ? "" : word))
    .map((word) =>
      word.replace("$directory", directory).replace(/^\$(\d)$/, (_, number) => leases[Number(number) - 1] ?? "?"),
    );
  return runProgram(command, line, { env: environment, input: step.input ?? "" });
}

/** The id of a lease that was granted, in hexadecimal. */
function leaseIn({ words }: Step, stdout: string): string | undefined {
  if (!words.startsWith("lease grant")) return undefined;
  const hex = /^lease ([0-9a-f]+) granted/.exec(stdout)?.[1];
  if (hex !== undefined) return hex;
  const decimal = /"ID" ?: ?(\d+)/.exec(stdout)?.[1];
  return decimal === undefined ? undefined : BigInt(decimal).toString(16).padStart(16, "0");
}

function masked(text: string, leases: readonly string[], { words }: Step): string {
  // A new single-member cluster starts at a higher term in etcd than in Keelson.
  let result = text.replaceAll(/("raft_term":|"RaftTerm" : )\d+/g, "$1T");
  leases.forEach((lease, index) => {
    result = result.replaceAll(lease, `L${index + 1}`).replaceAll(BigInt(`0x${lease}`).toString(), `L${index + 1}`);
  });
  if (words.startsWith("lease timetolive")) {
    result = result
      .replaceAll(/remaining\(\d+s\)/g, "remaining(left)")
      .replaceAll(/"(ttl|TTL)" ?: ?\d+/g, '"$1": left');
  }
  // etcd returns a lease's keys, and leases that expire within the same second, in arbitrary order.
  return /^lease (list|timetolive.* --keys)/.test(words) ? sorted(result) : result;
}

/** Sorts the characters of a string, so that outputs that differ only in order compare as equal. */
function sorted(text: string): string {
  return [...text].sort().join("").trim();
}
