// `keelson course shell`: starts replicas, and sends them the requests and faults that the user types.
import { randomInt } from "node:crypto";
import path from "node:path";
import { Command } from "commander";
import { COMMAND_HELP, type CommandResult, isRetriedRequest, ProcessShell } from "../../course/shell/index.ts";
import { writeStderr, writeStdout } from "../../platform/terminal/index.ts";
import { integer } from "../flags.ts";
import { manualPage, packageVersion } from "../package.ts";
import { killReplicasOnSignals } from "./course.ts";
import { findReplica, replicaOption } from "./find-replica.ts";
import { requireDirectory } from "./report-flag.ts";
import { ShellInput } from "./shell-input.ts";

interface ShellFlags {
  readonly replica?: string;
  readonly replicas: number;
  readonly timeout: number;
  readonly out: string;
}

/** The command `keelson course shell`. */
export function courseShellCommand(): Command {
  return new Command("shell")
    .description(
      "Starts replica processes that communicate over UDP, and reads commands from the terminal or a pipe. Use it " +
        "to send requests by hand, kill replicas and partition the network.",
    )
    .addOption(replicaOption())
    .option("--replicas <count>", "number of replicas", integer({ from: 3, to: 21 }), 5)
    .option("--timeout <seconds>", "how long to wait for a leader or a response", integer({ from: 1, to: 600 }), 15)
    .option("--out <directory>", "directory for logs", "runs")
    .addHelpText("after", HELP)
    .action((flags: ShellFlags) => run(flags));
}

const HELP = `
Shell commands:
${COMMAND_HELP}

Exit status: 0 success, 1 no replica started, 2 invalid flags. With piped commands,
it is also 1 if a command failed, or a replica crashed or sent an invalid message.
Documentation: ${manualPage("course/shell")}`;

async function run({ replica, replicas, timeout, out }: ShellFlags): Promise<void> {
  const { command, notice } = findReplica(replica, { fallsBack: true });
  requireDirectory("--out", out);
  killReplicasOnSignals();
  // If stdout is a closed pipe, the process exits before the remaining commands run, which counts as a failure.
  process.stdout.prependListener("error", noteFailure);
  const seed = String(randomInt(1_000_000_000));
  const directory = path.join(out, `shell-${seed}`);
  const input = new ShellInput();
  const shell = new ProcessShell({
    command,
    replicas,
    seed,
    directory,
    timeoutMs: timeout * 1000,
    producer: `keelson ${packageVersion()}`,
    onProblem(text, severity) {
      input.printAbovePrompt(() => writeStderr(`${text}\n`));
      if (severity === "failure") noteFailure();
    },
  });
  if (notice !== undefined) writeStderr(`${notice}\n`);
  writeStderr(`Starting ${command.text}, with logs in ${directory}. Type help to list the commands.\n`);
  const started = await shell.start();
  try {
    if (started.status === "ok") return await runCommands(shell, input, announce(shell, started));
    print(started);
    process.exitCode = 1;
  } finally {
    await shell.stop();
  }
}

/** Prints the first line. A script cannot react to a missing leader, so it waits for even a slow first election. */
async function announce(shell: ProcessShell, started: CommandResult): Promise<void> {
  const late = process.stdin.isTTY ? undefined : shell.lateElection();
  print(late === undefined ? started : await late);
}

async function runCommands(shell: ProcessShell, input: ShellInput, announced: Promise<void>): Promise<void> {
  for await (const line of input.lines()) {
    const isBlankOrComment = /^\s*(?:#|$)/.test(line);
    if (isBlankOrComment) continue;
    // The replicas may need this request to start their first election.
    if (!isRetriedRequest(line)) await announced;
    const result = await shell.execute(line);
    await announced;
    if (result.status === "quit") return;
    if (result.status === "failed") noteFailure();
    input.printAbovePrompt(() => print(result));
  }
  await announced;
}

function print({ status, text }: CommandResult): void {
  if (status === "ok") writeStdout(`${text}\n`);
  else writeStderr(`${text}\n`);
}

/** Sets exit status 1 if the commands are piped. An interactive user has already seen the failure. */
function noteFailure(): void {
  if (!process.stdin.isTTY) process.exitCode = 1;
}
