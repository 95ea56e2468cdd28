// Resolves the value of --replica to a command that can be started in a run's directory.
//
// Each run has its own working directory, which isolates the files that replicas write. However, paths in the command
// are relative to the project (the user's current directory). For a command with explicit paths, such as `python3
// kv.py`, we make the paths absolute. Commands such as `python3 -m kv`, `make run` and shell scripts look for files in
// their working directory, so they get a copy of the project (project-copy.ts).
import { accessSync, constants, existsSync, statSync } from "node:fs";
import { homedir } from "node:os";
import path from "node:path";
import { isShell, isShellScript, scriptProblem } from "./script-file.ts";

/** A program and its initial arguments. The runner appends the port and the replica IDs. */
export interface ReplicaCommand {
  readonly program: string;
  readonly args: readonly string[];
  /** The command as the user typed it. */
  readonly text: string;
  /** The directory whose files the program expects in its working directory, if any. */
  readonly project?: string | undefined;
}

/** A resolved command, or a one-line error. */
export type ReplicaCommandResult =
  { readonly ok: true; readonly command: ReplicaCommand } | { readonly ok: false; readonly problem: string };

/** Programs that read a project's description from their working directory. */
const BUILD_TOOLS = new Set(["cargo", "dotnet", "go", "gradle", "make", "mvn", "npm", "pnpm", "yarn"]);

/** Options of the JVM's languages whose value is a list of paths, as in `-cp out:lib/*`. */
const PATH_LIST_OPTION = /^(?:-cp|-classpath|--class-path|--module-path)$/;

/**
 * Reads a replica's command: the path of an executable, or a program with arguments, quoted as in a shell ("python3
 * kv.py").
 */
export function resolveReplica(text: string): ReplicaCommandResult {
  const [name = "", ...args] = commandWords(text);
  if (name === "") return problem("the replica's command is empty");
  const program = name.includes("/") ? name : findOnPath(name);
  if (program === undefined) return problem(`"${name}" is neither a file in this directory nor a program on the PATH`);
  const fault = programProblem(program) ?? argumentProblem(name, args);
  if (fault !== undefined) return problem(fault);
  const project = needsProject(name, args) ? process.cwd() : undefined;
  // In `make run` and `java -cp out Replica` the last word is not a path, even if a file has that name.
  const allowsBareNames = project !== undefined || args.some((_, at) => isPathList(args, at));
  const absolute = args.map((arg, at) => {
    if (isPathList(args, at))
      return arg
        .split(path.delimiter)
        .map((entry) => path.resolve(entry))
        .join(path.delimiter);
    if (!existsSync(arg) || (allowsBareNames && !/[./]/.test(arg))) return arg;
    return project !== undefined && isFolderOfProject(arg) ? arg : path.resolve(arg);
  });
  return { ok: true, command: { program: path.resolve(program), args: absolute, text, project } };
}

/** The files that a command names: its program, unless that comes from the PATH, and its arguments that are files. */
export function filesOfReplica(text: string): readonly string[] {
  const [name = "", ...args] = commandWords(text);
  return [...(name.includes("/") ? [name] : []), ...args].filter((word) => existsSync(word) && statSync(word).isFile());
}

function commandWords(text: string): readonly string[] {
  return existsSync(text) ? [text.includes("/") ? text : `./${text}`] : splitShellWords(text);
}

/**
 * Splits at spaces outside quotes. `--class-path=out` becomes two words, and leading assignments become a call of env.
 */
function splitShellWords(text: string): string[] {
  const words = (text.match(/(?:"[^"]*"|'[^']*'|\\ |\S)+/g) ?? [])
    .map((word) => word.replace(/^~(?=\/)/, homedir).replace(/"([^"]*)"|'([^']*)'|\\( )/g, "$1$2$3"))
    .flatMap((word) => /^(--(?:class|module)-path)=(.*)$/.exec(word)?.slice(1) ?? [word]);
  return /^\w+=/.test(words[0] ?? "") ? ["env", ...words] : words;
}

function programProblem(program: string): string | undefined {
  if (!existsSync(program)) return `there is no file "${program}"`;
  if (statSync(program).isDirectory()) return `"${program}" is a directory; specify the replica's executable`;
  if (isExecutable(program)) return scriptProblem(program);
  return `"${program}" is not executable; run chmod +x on it, or name its interpreter: --replica "python3 ${program}"`;
}

function argumentProblem(program: string, args: readonly string[]): string | undefined {
  const isSource = (arg: string, at: number): boolean =>
    /^[^-].*\.(py|js|mjs|ts|rb|jar|lua|pl|sh)$/.test(arg) &&
    !arg.includes("=") &&
    !isPathList(args, at) &&
    args[at - 1] !== "-m";
  const [first = ""] = args;
  if (isShell(program) && existsSync(first)) return scriptProblem(first, { shell: true });
  const missing = args.find((arg, at) => isSource(arg, at) && !existsSync(arg));
  if (missing !== undefined) return `there is no file "${missing}"`;
  const hasEntry = (list: string): boolean =>
    list.split(path.delimiter).some((entry) => existsSync(path.resolve(entry.replace(/\*$/, ""))));
  const empty = args.find((arg, at) => isPathList(args, at) && !hasEntry(arg));
  return empty === undefined ? undefined : `nothing on the class path "${empty}" exists; compile the replica first`;
}

/** Whether the command looks for files in its working directory that its arguments do not name. */
function needsProject(program: string, args: readonly string[]): boolean {
  const name = path.basename(program);
  if (BUILD_TOOLS.has(name) || isShell(name) || name === "env") return true;
  if (/^(?:python|pypy)/.test(name) && args.includes("-m")) return true;
  if (program.includes("/") && name !== "java") return isShellScript(program);
  return !args.some((arg, at) => isPathList(args, at) || (existsSync(arg) && (name !== "java" || arg.includes("."))));
}

function isPathList(args: readonly string[], at: number): boolean {
  return PATH_LIST_OPTION.test(args[at - 1] ?? "");
}

function isFolderOfProject(file: string): boolean {
  return statSync(file).isDirectory() && !path.normalize(file).startsWith("..");
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function findOnPath(program: string): string | undefined {
  return (process.env["PATH"] ?? "")
    .split(path.delimiter)
    .map((folder) => path.join(folder, program))
    .find((file) => existsSync(file) && statSync(file).isFile() && isExecutable(file));
}

function problem(text: string): ReplicaCommandResult {
  return { ok: false, problem: text };
}
