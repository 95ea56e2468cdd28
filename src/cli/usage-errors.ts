// Usage errors of the command line: one line each, with advice.
import type { Command, CommanderError } from "commander";
import { similarNames } from "../base/index.ts";

/** Maps commands of etcdctl v2, etcdctl v3 and other databases to advice on what to use instead. */
const FOREIGN_COMMANDS = indexByWord({
  "use keelson put KEY VALUE": ["set", "write", "add", "insert", "update"],
  "use keelson get KEY": ["read", "cat", "show"],
  "use keelson del KEY, with --prefix for several keys": ["rm", "rmdir", "delete", "remove", "unset"],
  'use keelson get "" --prefix --keys-only': ["ls", "list", "keys", "scan"],
  'use keelson txn with the comparison create("KEY") = "0"': ["mk", "create"],
  "there are no directories: put keys with a common prefix, such as dir/a": ["mkdir", "setdir", "updatedir"],
  "use keelson watch KEY -- PROGRAM": ["exec-watch"],
  "use keelson endpoint health --cluster": ["cluster-health", "health", "ping"],
  "use keelson endpoint status --cluster": ["status", "leader"],
  "use keelson member list": ["members"],
  "use keelson snapshot save FILE": ["backup"],
  "use keelson snapshot restore FILE": ["restore"],
  "use keelson dev for a cluster on this machine, or keelson serve for one member": ["start", "server", "run", "up"],
  "use keelson --version": ["version"],
  "etcdctl make-mirror works with Keelson": ["make-mirror"],
});

/** Groups of synonymous verbs, used to suggest the right subcommand. */
const SYNONYMS: readonly (readonly string[])[] = [
  ["add", "create", "new", "grant", "save"],
  ["delete", "remove", "del", "rm", "revoke"],
  ["list", "ls"],
  ["get", "show", "timetolive", "ttl"],
  ["keep-alive", "renew", "refresh"],
  ["passwd", "password"],
  ["enable", "on"],
  ["disable", "off"],
];

/** Maps flags of etcdctl v2 and other clients to the equivalent Keelson flag. */
const UNSUPPORTED_FLAGS = indexByWord({
  "--endpoints": ["--peers", "-C", "--host", "--port", "--url"],
  "--cacert": ["--ca-file", "--trusted-ca-file", "--ca"],
  "--cert": ["--cert-file"],
  "--key": ["--key-file"],
  "--user": ["--username", "-u"],
  "--prefix": ["--recursive", "-r"],
  "--write-out": ["--output", "-o", "--format", "--json"],
  "--command-timeout": ["--timeout", "--total-timeout"],
  "--rev": ["--after-index", "--revision"],
  "--no-wait": ["--nonblock", "--try"],
  "--out": ["--output"],
  "--version": ["-v", "-V"],
});

/** By command: advice for a timeout flag. --command-timeout limits each request, but not the wait of these commands. */
const TIMEOUT_ADVICE = indexByWord({
  "to limit the wait for the lock, use --timeout 30s": ["lock"],
  "this command has no time limit; stop it with Ctrl-C or SIGTERM": ["watch", "elect", "keep-alive"],
});

/** Matches common server flags. etcd takes them without a subcommand, whereas Keelson needs `serve`. */
const MEMBER_FLAG = /^--?(name$|data-dir$|config-file$|listen-|advertise-|initial-)/;

const COURSE_ALTERNATIVES =
  "keelson course steps to test one Raft rule at a time, or keelson course shell to send requests by hand";

/** By command: advice for a word that begins with a dash, but is not meant as its flag. */
const DASH_ADVICE: ReadonlyMap<string, string> = new Map([
  ["lock", "put -- before a program with flags: keelson lock NAME -- PROGRAM"],
  ["watch", "put -- before a program with flags: keelson watch KEY -- PROGRAM"],
  ["put", "put -- before a value that begins with a dash: keelson put KEY -- VALUE"],
  ["dev", "put -- before flags for the members: keelson dev -- FLAGS"],
]);

/** Formats a commander parse error for `command` as one line with advice. */
export function usageError(error: CommanderError, command: Command): string {
  const message = error.message.replace(/^error: /, "").replaceAll(/\s*\n\s*/g, " ");
  const [, word = ""] = /'(.*)'/.exec(message) ?? [];
  switch (error.code) {
    case "commander.unknownCommand":
      return unknownCommand(word, command);
    case "commander.unknownOption":
      return unknownOption(word, command);
    case "commander.excessArguments":
      return `${message.replace(/\.$/, "")}; ${adviceForExcess(command)}`;
    case "commander.missingArgument":
      if (command.name() === "course") return `${message}; try keelson course simple-1, ${COURSE_ALTERNATIVES}`;
      if (command.name() === "run") return `${message}; try ./run configs/simple-1.json, ${COURSE_ALTERNATIVES}`;
      if (command.name() === "del") return message; // it rejects an empty prefix
      return command.getOptionValue("prefix") === true ? `${message}; the key "" selects all keys` : message;
    default:
      return message.replace(/^command-argument value ('.*') is invalid for argument '([^']*)'/, "<$2> cannot be $1");
  }
}

/** A warning for each path that begins with ~: a shell expands `--dir ~/certs`, but not `--dir=~/certs`. */
export function unexpandedPaths(command: Command): readonly string[] {
  return command.options.flatMap((option) => {
    const value: unknown = command.getOptionValue(option.attributeName());
    if (!/<(file|directory|path)>/.test(option.flags) || typeof value !== "string" || !value.startsWith("~")) return [];
    return [`${option.long} is "${value}": ~ is not expanded to a home directory; write an absolute path`];
  });
}

function unknownCommand(word: string, command: Command): string {
  const problem = `unknown command '${word}'`;
  const advice = command.parent === null ? FOREIGN_COMMANDS.get(word) : undefined;
  if (advice !== undefined) return `${problem}; ${advice}`;
  const names = command.commands.map((child) => child.name());
  const synonyms = names.filter((name) => SYNONYMS.some((group) => group.includes(word) && group.includes(name)));
  const suggestions = synonyms.length > 0 ? synonyms : similarNames(word, names);
  return `${problem}${suggestion(suggestions)}; allowed: ${names.join(", ")}`;
}

function unknownOption(word: string, command: Command): string {
  const problem = `unknown option '${word}'`;
  const [name = ""] = word.split("=");
  const flags = [...command.options.map((option) => option.long ?? option.short ?? ""), "--help"];
  if (flags.includes(name)) return `${problem}; ${name} takes no value: give it alone, or leave it out`;
  const next = command.commands.find((child) => command.args.includes(child.name()));
  if (next !== undefined && command.registeredArguments.length === 0)
    return `${problem}; flags go after the command: ${commandPath(next)} ... ${word}`;
  if (command.parent === null && MEMBER_FLAG.test(name))
    return `${problem}; to run a member: keelson serve ${word} ...`;
  const equivalents = flags.filter((flag) => flag === UNSUPPORTED_FLAGS.get(name));
  const timeoutAdvice = equivalents.includes("--command-timeout") ? TIMEOUT_ADVICE.get(command.name()) : undefined;
  if (timeoutAdvice !== undefined && !hasProgram(command)) return `${problem}; ${timeoutAdvice}`;
  const suggestions = equivalents.length > 0 ? equivalents : similarNames(name.replace(/^-(?=[^-].{2})/, "--"), flags);
  const dashAdvice = DASH_ADVICE.get(command.name());
  // In `put key -hello` and `lock job tar --format pax`, the word is an operand, even if it resembles a keelson flag.
  const isOperand = suggestions.length === 0 || !word.startsWith("--") || hasProgram(command);
  if (dashAdvice !== undefined && isOperand) return `${problem}${suggestion(suggestions)}; ${dashAdvice}`;
  return `${problem}${suggestion(suggestions)}; allowed: ${flags.join(", ")}`;
}

/** Whether a second word precedes the first unknown flag of a command that can run a program. */
function hasProgram({ args, registeredArguments }: Command): boolean {
  return registeredArguments[1]?.variadic === true && args.findIndex((word) => word.startsWith("-")) > 1;
}

function adviceForExcess(command: Command): string {
  if (command.name() === "put") return 'put a value with spaces in quotes: keelson put KEY "two words"';
  if (command.name() === "elect") return "give one proposal; to run a program, use keelson lock NAME -- PROGRAM";
  return `usage: ${commandPath(command)} ${command.usage()}`;
}

function suggestion(names: readonly string[]): string {
  return names.length === 0 ? "" : ` (Did you mean ${names.join(" or ")}?)`;
}

/** Returns the full name of a command, such as "keelson member add". */
function commandPath(command: Command): string {
  return command.parent === null ? command.name() : `${commandPath(command.parent)} ${command.name()}`;
}

function indexByWord(wordsByAdvice: Readonly<Record<string, readonly string[]>>): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(wordsByAdvice).flatMap(([meaning, words]) => words.map((word) => [word, meaning] as const)),
  );
}
