// Parses and runs the commands of the shell.
import { didYouMean, encodeText, similarNames } from "../../base/index.ts";
import { count, durationText, listText } from "../../lab/explain/index.ts";
import { type CourseAddress, NO_LEADER } from "../protocol.ts";
import type { Script } from "../steps/attempt.ts";
import { HELLO_TIMEOUT_MS, START_WAIT_MS } from "../steps/staging/start.ts";
import { REACTION_MS, ROUND_TRIP_MS } from "../steps/staging/times.ts";
import { requestOnce, requestUntilOk } from "./requests.ts";
import type { Operation } from "./shell-client.ts";
import { CommandError, type CommandResult, type ShellWorld } from "./shell-world.ts";

const LOG_LINES = 20;

/** Some replicas time their first election for the start of the course's clients, so allow a second for it. */
const FIRST_PROMPT_MS = START_WAIT_MS + 1000;

/** A UDP datagram holds 65,507 bytes, including the request's other fields. */
const OPERATION_BYTES_MAX = 65_400;

/** `min` and `max` limit the number of arguments. */
const COMMANDS = [
  { name: "put", args: "KEY VALUE [@ID]", min: 2, max: 3, help: "store a value" },
  { name: "get", args: "KEY [@ID]", min: 1, max: 2, help: 'read a value; a missing key has the value ""' },
  { name: "status", args: "", min: 0, max: 0, help: "list the replicas, and the leader that each one named last" },
  { name: "kill", args: "ID", min: 1, max: 1, help: "stop a replica permanently" },
  { name: "partition", args: "ID...", min: 1, max: Infinity, help: "separate these replicas from the others" },
  { name: "heal", args: "", min: 0, max: 0, help: "end the partition" },
  {
    name: "log",
    args: "[LINES]",
    min: 0,
    max: 1,
    help: `print the end of the merged log (default: ${LOG_LINES} lines)`,
  },
  { name: "help", args: "", min: 0, max: 1, help: "print this list" },
  { name: "quit", args: "", min: 0, max: 0, help: "stop the replicas and exit" },
] as const;

/** Commands of other key-value stores, for which the most similar name would be the wrong suggestion. */
const SUGGESTIONS = new Map([
  ["set", ["put"]],
  ["write", ["put"]],
  ["read", ["get"]],
]);

/** The output of `help`. */
export const COMMAND_HELP = [
  ...COMMANDS.map(({ name, args, help }) => `  ${`${name} ${args}`.padEnd(21)}${help}`),
  "",
  "An ID is a replica such as 0003, or the word leader. With @ID, a request goes only",
  "to that replica and does not follow redirects. Quote text that contains spaces.",
  `There are no backslash escapes, so use single quotes around JSON: put k '{"a": 1}'`,
].join("\n");

/**
 * Waits for the replicas to start and to elect a leader. Many replicas reveal a leader only after a request, so the
 * wait for a leader is about as long as that of the course's clients. Fails only if no replica has started.
 */
export function* awaitCluster(world: ShellWorld): Script<CommandResult> {
  const { fleet } = world;
  yield* world.until(() => fleet.listening().length === fleet.running().length, HELLO_TIMEOUT_MS);
  world.beginStartup();
  return yield* awaitFirstLeader(world, Math.min(FIRST_PROMPT_MS, world.timeoutMs));
}

/** Continues the wait of `awaitCluster` until the full timeout. */
export function awaitLateElection(world: ShellWorld): Script<CommandResult> {
  return awaitFirstLeader(world, world.startupMsLeft);
}

/** Whether a line is a request without `@ID`, which is retried until there is a leader. */
export function isRetriedRequest(line: string): boolean {
  try {
    const { name, args } = parse(line);
    return (name === "put" && args.length === 2) || (name === "get" && args.length === 1);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return false;
  }
}

function* awaitFirstLeader(world: ShellWorld, timeoutMs: number): Script<CommandResult> {
  const { fleet } = world;
  const { length } = fleet.listening();
  if (length > 0) yield* awaitLeader(world, timeoutMs);
  if (fleet.running().length === 0) return { status: "failed", text: "all replicas have crashed" };
  if (length === 0) return { status: "failed", text: `no replica sent hello within ${durationText(HELLO_TIMEOUT_MS)}` };
  yield* world.until(() => fleet.running().every((id) => world.namedLeaders.get(id) === world.leader), REACTION_MS);
  return { status: "ok", text: summary(world) };
}

/** Runs one line of input, which must not be blank. `log` contains the latest lines of the merged log. */
export function* runCommand(world: ShellWorld, line: string, log: readonly string[]): Script<CommandResult> {
  try {
    const { name, args } = parse(line);
    if (name === "quit") return { status: "quit", text: "" };
    if (name === "put" || name === "get") world.annotate(`> ${line}`);
    return { status: "ok", text: yield* dispatch(world, { name, args }, log) };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { status: "failed", text: error.message };
  }
}

interface Command<Name = (typeof COMMANDS)[number]["name"]> {
  readonly name: Name;
  readonly args: readonly string[];
}

function parse(line: string): Command {
  const [word = "", ...args] = (line.match(/(?:"[^"]*"|'[^']*')(?!\S)|\S+/g) ?? []).map(unquoted);
  const lowercase = word.toLowerCase();
  const command = COMMANDS.find(({ name }) => name === (lowercase === "exit" ? "quit" : lowercase));
  if (command === undefined) {
    const names = COMMANDS.map(({ name }) => name);
    const hint =
      didYouMean(SUGGESTIONS.get(lowercase) ?? similarNames(word, names)) || `; the commands are ${listText(names)}`;
    throw new CommandError(`unknown command "${word}"${hint}`);
  }
  const { name, min, max } = command;
  const usage = `usage: ${name} ${command.args}`.trimEnd();
  const isRequest = name === "put" || name === "get";
  if (isRequest && args[min]?.startsWith("@") === false)
    throw new CommandError(`${usage}; quote a key or value that contains spaces`);
  const lacksArgument = isRequest && args.length === min && /\s@(?:leader|\d{1,4})\s*$/.test(line);
  if (lacksArgument || args.length < min || args.length > max) throw new CommandError(usage);
  return { name, args };
}

function unquoted(word: string): string {
  const [quote] = word;
  if (quote !== '"' && quote !== "'") return word;
  if (word.length > 1 && word.endsWith(quote)) return word.slice(1, -1);
  throw new CommandError(`a word that begins with ${quote} must also end with ${quote}`);
}

function* dispatch(
  world: ShellWorld,
  { name, args }: Command<Exclude<Command["name"], "quit">>,
  log: readonly string[],
): Script<string> {
  const [first = "", second = ""] = args;
  switch (name) {
    case "put":
      return yield* request(world, { type: "put", key: first, value: second }, args[2]);
    case "get":
      return yield* request(world, { type: "get", key: first }, args[1]);
    case "status":
      return status(world);
    case "kill":
      return yield* kill(world, first);
    case "partition":
      return yield* partition(world, args);
    case "heal":
      world.heal();
      return "healed the network";
    case "log":
      if (args.length > 0 && !/^[1-9]\d*$/.test(first)) throw new CommandError("usage: log [LINES], such as log 50");
      return log.slice(-Number(args[0] ?? LOG_LINES)).join("\n") || "the log is empty";
    case "help":
      return COMMAND_HELP;
  }
}

function* request(world: ShellWorld, operation: Operation, target: string | undefined): Script<string> {
  if (encodeText(JSON.stringify(operation)).length > OPERATION_BYTES_MAX)
    throw new CommandError(`the ${operation.type} does not fit into a UDP datagram; use a shorter key or value`);
  if (target === undefined) return yield* requestUntilOk(world, operation);
  return yield* requestOnce(world, operation, yield* runningReplica(world, target.slice(1)));
}

function* kill(world: ShellWorld, word: string): Script<string> {
  yield* settle(world);
  const id = yield* runningReplica(world, word);
  world.kill(id);
  return `killed ${id}`;
}

function* partition(world: ShellWorld, words: readonly string[]): Script<string> {
  yield* settle(world);
  const ids = new Set<CourseAddress>();
  for (const word of words) ids.add(yield* replicaNamed(world, word));
  if (ids.size === world.fleet.ids.length) throw new CommandError("a partition needs a replica on the other side");
  world.partition([...ids].sort());
  return partitionText(world);
}

/** Lets the previous command's messages arrive before a fault, so that piped commands behave like typed ones. */
function* settle(world: ShellWorld): Script {
  yield* world.until(() => false, ROUND_TRIP_MS);
}

function* runningReplica(world: ShellWorld, word: string): Script<CourseAddress> {
  const id = yield* replicaNamed(world, word);
  if (!world.fleet.isRunning(id)) throw new CommandError(`${id} is not running`);
  return id;
}

function* replicaNamed(world: ShellWorld, word: string): Script<CourseAddress> {
  if (word.toLowerCase() === "leader") {
    yield* awaitLeader(world, world.timeoutMs + world.startupMsLeft);
    if (world.leader === NO_LEADER) throw new CommandError("there is no leader; use status to list the replicas");
    return world.leader;
  }
  const { ids } = world.fleet;
  const id = word.toUpperCase().padStart(4, "0");
  if (word !== "" && ids.includes(id)) return id;
  throw new CommandError(`there is no replica "${word}"; use leader, or an ID from ${ids[0]} to ${ids.at(-1)}`);
}

function* awaitLeader(world: ShellWorld, timeoutMs: number): Script {
  yield* world.until(() => world.leader !== NO_LEADER || !world.isMajority(world.fleet.running()), timeoutMs);
}

function summary({ fleet, leader }: ShellWorld): string {
  const { length } = fleet.listening();
  const running = `${count(length, "replica")} ${length === 1 ? "is" : "are"} running`;
  return `${running}; ${leader === NO_LEADER ? "no leader is known" : `the leader is ${leader}`}`;
}

function status(world: ShellWorld): string {
  const lines = [summary(world), ...world.fleet.ids.map((id) => `${id}  ${stateText(world, id)}`)];
  if (world.sides.length > 1) lines.push(partitionText(world));
  return lines.join("\n");
}

function stateText({ fleet, namedLeaders }: ShellWorld, id: CourseAddress): string {
  if (fleet.killed().includes(id)) return "killed";
  if (!fleet.isRunning(id)) return "crashed";
  if (!fleet.wasEverReady(id)) return "has not sent hello";
  const named = namedLeaders.get(id) ?? NO_LEADER;
  if (named === NO_LEADER) return "names no leader";
  return `names ${named === id ? "itself" : named} as the leader`;
}

function partitionText({ sides }: ShellWorld): string {
  return `partitioned: ${sides.map((side) => side.join(" ")).join(" | ")}`;
}
