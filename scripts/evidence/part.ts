// Defines a part, which is one benchmark or test run of an evidence page, and runs the commands that parts need.
import { ROOT } from "../../test/support/repository.ts";
import { RunningProgram } from "../../test/support/run-program.ts";
import type { Run } from "./blocks.ts";

const OUTPUT_SHOWN_CHARS = 2000;

export interface PartContext {
  /** Returns `tiny` in a trial run, and `real` otherwise. */
  readonly scale: <Size>(real: Size, tiny: Size) => Size;
  /** Aborted when the time of --minutes is up, or by Ctrl-C. */
  readonly timeUp: AbortSignal;
  /** A directory for the part's intermediate state. It is kept until the part has a result. */
  readonly unfinished: string;
  /** Overrides the number of seeds in a simulation part. */
  readonly seeds?: number | undefined;
  /** The number of workers. Default: all cores. */
  readonly jobs?: number | undefined;
}

export interface Part<Result> {
  /** The estimated duration on two cores. */
  readonly minutes: number;
  /** Whether --seeds applies to this part. */
  readonly takesSeeds?: true;
  /** Whether the part can pause at the time limit and resume later. Other parts start only if enough time remains. */
  readonly canPause?: true;
  /** Runs the part. Resolves with undefined if it was paused. */
  readonly measure: (context: PartContext) => Promise<Result | undefined>;
  /** Whether the result shows a product bug. */
  readonly hasFailed?: (result: Result) => boolean;
}

/** The parts of a page, in execution order. */
export type Parts<Results> = { readonly [Name in keyof Results]: Part<Results[Name]> };

export type PartName<Results> = keyof Results & string;

export function partNames<Results>(parts: Parts<Results>): PartName<Results>[] {
  return Object.keys(parts) as PartName<Results>[];
}

/** An expected error that stops the command. Its message is printed without a stack trace. */
export class Refusal extends Error {
  override readonly name = "Refusal";
}

/** Compares the name, because the parts of a worktree have their own copy of the class. */
export function isRefusal(error: unknown): error is Refusal {
  return error instanceof Error && error.name === "Refusal";
}

export interface Printed extends Run {
  readonly stdout: string;
  /** Whether the command exited with status 1. */
  readonly hasFailed: boolean;
}

export interface CommandOptions {
  /** Additional arguments, such as temporary file paths. They are omitted from the recorded `command`. */
  readonly extraWords?: readonly string[];
  /** Matches output that shows that the program completed. If it matches, exit status 1 is a result, not an error. */
  readonly verdict?: RegExp;
  /** Interrupts the program, whose exit status is then ignored. */
  readonly signal?: AbortSignal;
}

/** Runs a command in this checkout, splitting it at spaces, and forwards its stderr. Throws Refusal if it fails. */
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
  throw new Refusal(`\`${command}\` exited with status ${status}:\n${output.slice(-OUTPUT_SHOWN_CHARS)}`);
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
