// Precompiles replicas that are started with `go run` or `cargo run`.
//
// If five replicas compiled concurrently, they would send hello seconds apart, which fails the run. We therefore run
// the compiler once, before the first run.
import { spawnSync } from "node:child_process";
import { existsSync, globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { ReplicaCommand, ReplicaCommandResult } from "./replica-command.ts";

/** Flags of `go build` that take the next word as their value. */
const GO_VALUE_FLAG = /^--?(?:C|p|tags|mod|modfile|overlay|pgo|buildmode|compiler|\w+flags)$/;

/**
 * Compiles the replica if its command includes a build, as `go run` does. The compiler's output goes to stderr. Returns
 * the command that starts it.
 */
export function buildReplica(command: ReplicaCommand): ReplicaCommandResult {
  const [subcommand, ...args] = command.args;
  if (subcommand !== "run") return { ok: true, command };
  switch (path.basename(command.program)) {
    case "go":
      return buildGo(command, args);
    case "cargo":
      return build(command, { args: args.includes("--") ? args.slice(0, args.indexOf("--")) : args, built: command });
    default:
      return { ok: true, command };
  }
}

/**
 * Builds a Go replica, so that its binary runs directly. With `go run` as its parent, its exit status would be hidden.
 */
function buildGo(command: ReplicaCommand, args: readonly string[]): ReplicaCommandResult {
  const target = args.findIndex((arg, at) => !arg.startsWith("-") && !GO_VALUE_FLAG.test(args[at - 1] ?? ""));
  if (target === -1) return { ok: false, problem: `"${command.text}" names no package; try "go run ."` };
  // One package, or a list of files.
  let end = target + 1;
  while (args[target]?.endsWith(".go") && args[end]?.endsWith(".go")) end++;
  const sources = args
    .slice(target, end)
    .flatMap((arg) => (arg.includes("*") && !existsSync(arg) ? globSync(arg) : [arg]));
  const directory = mkdtempSync(path.join(tmpdir(), "keelson-replica-"));
  process.on("exit", () => rmSync(directory, { recursive: true, force: true }));
  const program = path.join(directory, "replica");
  const built = { program, args: args.slice(end), text: command.text };
  return build(command, { args: [...args.slice(0, target), "-o", program, ...sources], built });
}

function build(
  { program }: ReplicaCommand,
  { args, built }: { readonly args: readonly string[]; readonly built: ReplicaCommand },
): ReplicaCommandResult {
  const { status } = spawnSync(program, ["build", ...args], { stdio: ["ignore", process.stderr, process.stderr] });
  if (status === 0) return { ok: true, command: built };
  return { ok: false, problem: `${path.basename(program)} build failed; see the compiler output above` };
}
