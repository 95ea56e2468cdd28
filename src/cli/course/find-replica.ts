// Selects the replica to test: the --replica command, or the default executable in the working directory.
import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, readdirSync, readlinkSync, realpathSync } from "node:fs";
import path from "node:path";
import { Option } from "commander";
import { buildReplica, type ReplicaCommand, resolveReplica } from "../../course/runner/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { ConfigError } from "../flags.ts";
import { isInClone, PACKAGE_ROOT } from "../package.ts";

/** The program's names in CS 3700 and CS 4730. */
const PROGRAMS = ["./3700kvstore", "./4730kvstore"];
/** Matches a source file or a misspelling of the program, such as 3700kvstore.py or 4730KVStore. */
const NEAR_MISS = /^\d{4}[-_ ]?kv[-_ ]?store/i;
const OWN_REPLICA = path.join(PACKAGE_ROOT, "3700kvstore");
const STALE_BUNDLE_WARNING =
  "keelson: the replica runs from its TypeScript sources and starts more slowly, because its bundle is out of date; " +
  `run 'npm run setup' in ${PACKAGE_ROOT}`;

/** The default of --replica, for help texts and errors. */
export const DEFAULT_REPLICAS = PROGRAMS.join(" or ");

/** The flag --replica. */
export function replicaOption(): Option {
  const help = `command that starts a replica, such as "python3 kv.py" (default: ${DEFAULT_REPLICAS})`;
  return new Option("--replica <command>", help);
}

/** The replica under test. */
export interface FoundReplica {
  readonly command: ReplicaCommand;
  /** A line to print if Keelson's own replica is used as a fallback. */
  readonly notice: string | undefined;
}

/**
 * Resolves and builds the replica from --replica (`given`), or else the one in the working directory. With `fallsBack`,
 * which is for commands that give no verdict, uses Keelson's own replica if no file there looks like a replica. Warns on
 * stderr if that replica will run from its sources. Throws ConfigError.
 */
export function findReplica(given: string | undefined, { fallsBack = false } = {}): FoundReplica {
  const chosen = given ?? findDefaultProgram();
  const resolved = resolveReplica(chosen ?? fallbackReplica({ fallsBack }));
  const result = resolved.ok ? buildReplica(resolved.command) : resolved;
  if (!result.ok) throw new ConfigError(given === undefined ? result.problem : `--replica: ${result.problem}`);
  const { command } = result;
  if (realpathSync(command.program) !== realpathSync(OWN_REPLICA)) return { command, notice: undefined };
  // The replica cannot report this itself, because reports quote its output.
  if (isBundleStale()) writeStderr(`${STALE_BUNDLE_WARNING}\n`);
  const notice = "Using Keelson's own replica, because this directory has none. To use yours, pass --replica.";
  // Keelson's launcher script locates its own files, so it needs no project copy.
  return { command: { ...command, project: undefined }, notice: chosen === undefined ? notice : undefined };
}

/** Uses the launcher's own check. An installed package always runs its bundle. */
function isBundleStale(): boolean {
  if (!isInClone()) return false;
  const check = "root=.; . bin/is-current.sh; is_current bundle";
  return spawnSync("/bin/sh", ["-c", check], { cwd: PACKAGE_ROOT }).status === 1;
}

function findDefaultProgram(): string | undefined {
  const present = PROGRAMS.filter((file) => lstatSync(file, { throwIfNoEntry: false }) !== undefined);
  const dangling = present.find((file) => !existsSync(file));
  if (dangling !== undefined) {
    const problem = `${dangling} is a link to "${readlinkSync(dangling)}", which doesn't exist`;
    throw new ConfigError(`${problem}; build your replica, or correct the link`);
  }
  if (new Set(present.map((file) => realpathSync(file))).size > 1)
    throw new ConfigError(`both ${present.join(" and ")} exist; choose one with --replica`);
  return present[0];
}

function fallbackReplica({ fallsBack }: { readonly fallsBack: boolean }): string {
  const similar = readdirSync(".").filter((name) => NEAR_MISS.test(name));
  if (similar.length === 0 && fallsBack) return OWN_REPLICA;
  const problem = `no replica to test: there is no ${DEFAULT_REPLICAS} in ${process.cwd()}`;
  const advice = similar.length === 0 ? "; build yours" : `, only ${similar.join(", ")}; build or rename it`;
  const script = similar.find((name) => name.endsWith(".py")) ?? "kv.py";
  const own = similar.length === 0 ? `; Keelson's own replica is ${OWN_REPLICA}` : "";
  throw new ConfigError(`${problem}${advice}, or give its command, such as --replica "python3 ${script}"${own}`);
}
