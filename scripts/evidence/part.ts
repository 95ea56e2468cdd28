// A part of a page's measurement, and the programs that parts run.
import { ROOT } from "../../test/support/repository.ts";
import { RunningProgram } from "../../test/support/run-program.ts";
import type { Run } from "./blocks.ts";

const OUTPUT_SHOWN_CHARS = 2000;

export interface Sitting {
  /** `real`, or in a trial `tiny`. */
  readonly scale: <Size>(real: Size, tiny: Size) => Size;
  /** Aborted when the time of --minutes is up, or by Ctrl-C. */
  readonly timeUp: AbortSignal;
  /** A directory for the part's progress, which lasts until the part has its result. */
  readonly unfinished: string;
  /** Overrides the number of a campaign's seeds. */
  readonly seeds?: number | undefined;
  /** The number of workers. Default: all cores. */
  readonly jobs?: number | undefined;
}

export interface Part<Result> {
  /** An estimate, for two cores. */
  readonly minutes: number;
  /** Whether --seeds applies to it. */
  readonly takesSeeds?: true;
  /** Whether it stops when the time is up, and continues in the next sitting. Any other part starts only if it fits. */
  readonly canPause?: true;
  /** Undefined: paused. */
  readonly measure: (sitting: Sitting) => Promise<Result | undefined>;
  /** Whether the result shows a mistake of the product. */
  readonly hasFailed?: (result: Result) => boolean;
}

/** In the order in which they run. */
export type Parts<Results> = { readonly [Name in keyof Results]: Part<Results[Name]> };

export type PartName<Results> = keyof Results & string;

/** A command that can't continue. The message is for the user. */
export class Refusal extends Error {
  override readonly name = "Refusal";
}

/** Compares the name, because the parts of a worktree have their own copy of the class. */
export function isRefusal(error: unknown): error is Refusal {
  return error instanceof Error && error.name === "Refusal";
}

export interface Printed extends Run {
  readonly stdout: string;
  /** Exit status 1. */
  readonly hasFailed: boolean;
}

export interface CommandOptions {
  /** Further words, such as the files of this run. They are left out of `command`. */
  readonly extraWords?: readonly string[];
  /** Output that proves that the program ran to its end. With it, exit status 1 is a result and not an error. */
  readonly verdict?: RegExp;
  /** Interrupts the program, whose exit status is then ignored. */
  readonly signal?: AbortSignal;
}

/** Runs a command, whose words have no spaces, in this checkout, and shows its stderr. Throws Refusal if it fails. */
export async function runCommand(
  command: string,
  { extraWords = [], verdict, signal }: CommandOptions = {},
): Promise<Printed> {
  console.error(`  ${command}`);
  const [name = "", ...words] = command.split(" ");
  const program = new RunningProgram(name, [...words, ...extraWords], {
    cwd: ROOT,
    input: "",
    onStderr: (text) => process.stderr.write(text),
  });
  // Not SIGINT: after Ctrl-C, a second one would kill the program before it has saved its progress.
  const interrupt = (): void => program.kill("SIGTERM");
  if (signal?.aborted) interrupt();
  signal?.addEventListener("abort", interrupt);
  const status = await program.ended().finally(() => signal?.removeEventListener("abort", interrupt));
  const { stdout, output } = program;
  const isResult = verdict === undefined ? status === 0 : (status === 0 || status === 1) && verdict.test(stdout);
  if (isResult || signal?.aborted) return { command, stdout, hasFailed: status === 1 };
  throw new Refusal(`\`${command}\` ended with status ${status}:\n${output.slice(-OUTPUT_SHOWN_CHARS)}`);
}

/** The description of a part that runs one command. */
export interface Program<Result> extends Pick<Part<Result>, "minutes" | "hasFailed"> {
  readonly command: string;
  /** The arguments of a measurement, and those of a trial. */
  readonly size: { readonly real: string; readonly tiny: string };
  readonly run: (commandLine: string) => Promise<Result>;
}

export function programPart<Result>({ command, size, run, ...rest }: Program<Result>): Part<Result> {
  return {
    ...rest,
    measure: ({ scale }) => run(`${command} ${scale(size.real, size.tiny)}`.trim()),
  };
}
