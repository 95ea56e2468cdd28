// etcdctl's syntax of a transaction. Empty lines separate three parts: comparisons, the operations if all hold, and the
// operations otherwise.
//
//   value("greeting") = "hello"
//   mod("counter") > "41"
//
//   put greeting "good bye"
//   get greeting
//
//   get greeting --print-value-only
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Command, CommanderError } from "commander";
import { messageOf } from "../../base/index.ts";
import { type Comparison, compare, type Operation, type Relation } from "../../client/index.ts";
import type { TxnRequestSchema } from "../../protocol/etcd/proto/index.ts";
import { ConfigError } from "../flags.ts";
import {
  type DeleteFlags,
  deleteRequestOf,
  deleteSyntax,
  type GetFlags,
  getSyntax,
  type PutFlags,
  putRequestOf,
  putSyntax,
  rangeRequestOf,
} from "./kv-requests.ts";
import { unquotePrefix } from "./quoted-text.ts";
import { splitWords, trimWhitespace, type Word } from "./txn-words.ts";
import { hexId } from "./values.ts";

/** The prompt of each part on a terminal. */
export const PROMPTS = ["compares:", "success requests (get, put, del):", "failure requests (get, put, del):"] as const;

/** These limits protect against endless input. The server's configurable limits are much lower. */
const LINES_MAX = 100_000;
const CHARACTERS_MAX = 64_000_000;
const SHOWN_CHARACTERS_MAX = 200;

/**
 * Parses a transaction line by line. An empty line ends each of the three parts; the last empty line is optional.
 * Throws ConfigError.
 */
export class TxnReader {
  readonly #parts: readonly [Comparison[], Operation[], Operation[]] = [[], [], []];
  #part = 0;
  #lines = 0;
  #characters = 0;

  /** The number of parts read so far. */
  get partsRead(): number {
    return this.#part;
  }

  /** Adds a line, and returns whether the transaction is complete. Only empty lines and comments may follow then. */
  addLine(line: string): boolean {
    this.#lines += 1;
    this.#characters += line.length;
    try {
      this.#parseLine(trimWhitespace(line));
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      const advice = trimWhitespace(line).includes("\r") ? "; end lines with LF or CRLF, not with CR alone" : "";
      throw new ConfigError(`line ${this.#lines}: ${error.message}${advice}`);
    }
    return this.#part === PROMPTS.length;
  }

  #parseLine(line: string): void {
    if (this.#lines > LINES_MAX || this.#characters > CHARACTERS_MAX)
      throw new ConfigError(`a transaction may have at most ${LINES_MAX} lines and ${CHARACTERS_MAX} characters`);
    if (line === "") this.#part = Math.min(this.#part + 1, PROMPTS.length);
    else if (this.#part === 0) this.#parts[0].push(parseComparison(line));
    else if (this.#part < PROMPTS.length) this.#parts[this.#part === 1 ? 1 : 2].push(parseOperation(line));
    else if (!line.startsWith("#"))
      throw new ConfigError(
        `${truncate(line)}: the third empty line has ended the transaction; put only one between its parts`,
      );
  }

  /** The transaction, after the last line. */
  request(): MessageInitShape<typeof TxnRequestSchema> {
    if (this.#part < 2) {
      throw new ConfigError(
        "the transaction is incomplete: the comparisons and the success requests must each end with an empty line",
      );
    }
    const [compares, success, failure] = this.#parts;
    return { compare: compares, success, failure };
  }
}

const COMPARISON = /^\s*([a-z]+)\s*\(\s*/i;
const RELATION = /^\s*\)\s*(=|!=|<|>)\s*/;

/** `version("k") > "0"`: create, mod, version, value or lease; =, !=, < or >. Throws ConfigError. */
export function parseComparison(line: string): Comparison {
  const malformed = (why: string): ConfigError => new ConfigError(`malformed comparison: ${truncate(line)} (${why})`);
  const target = COMPARISON.exec(line);
  if (target === null) throw malformed('expected something like value("key") = "text"');
  const key = unquotePrefix(line.slice(target[0].length));
  if (key === undefined) throw malformed("the key must be in double quotes, with \\\\ for a backslash");
  const relation = RELATION.exec(key.rest);
  if (relation === null) throw malformed("expected after the key: ) and =, !=, < or >");
  const operand = unquotePrefix(key.rest.slice(relation[0].length));
  if (operand === undefined || operand.rest.trim() !== "")
    throw malformed("the operand must be in double quotes, with \\\\ for a backslash, and end the line");
  return buildComparison(target[1] ?? "", key.bytes, parseRelation(relation[1]), operand.bytes, malformed);
}

function buildComparison(
  target: string,
  key: Uint8Array,
  relation: Relation,
  operand: Uint8Array,
  malformed: (why: string) => ConfigError,
): Comparison {
  const integerOperand = (): number => {
    const text = Buffer.from(operand).toString();
    const value = Number(text);
    if (!/^[-+]?\d+$/.test(text) || !Number.isSafeInteger(value)) throw malformed("the operand must be an integer");
    return value;
  };
  switch (target.toLowerCase()) {
    case "ver":
    case "version":
      return compare.version(key, relation, integerOperand());
    case "c":
    case "create":
      return compare.createRevision(key, relation, integerOperand());
    case "m":
    case "mod":
      return compare.modRevision(key, relation, integerOperand());
    case "val":
    case "value":
      return compare.value(key, relation, operand);
    case "lease":
      try {
        return compare.lease(key, relation, hexId(Buffer.from(operand).toString()));
      } catch (error) {
        throw malformed(messageOf(error));
      }
    default:
      throw malformed(`unknown target ${target}; allowed: create, mod, version, value, lease`);
  }
}

function parseRelation(text: string | undefined): Relation {
  return text === "!=" || text === "<" || text === ">" ? text : "=";
}

/** Parses a `put`, `get` or `del` line, which has the same syntax as the CLI command. Throws ConfigError. */
export function parseOperation(line: string): Operation {
  let operation: Operation | undefined;
  try {
    operation = parseOperationWords(splitWords(line));
  } catch (error) {
    throw error instanceof ConfigError ? new ConfigError(`${truncate(line)}: ${error.message}`) : error;
  }
  if (operation !== undefined) return operation;
  throw new ConfigError(`invalid request in a transaction: ${truncate(line)}; allowed: get, put, del`);
}

function parseOperationWords([name, ...words]: readonly Word[]): Operation | undefined {
  const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
  switch (name?.latin1) {
    case "get": {
      const { args, flags } = parseArguments<GetFlags>(getSyntax(), words);
      const [key = "", rangeEnd] = args;
      const end = rangeEnd === undefined ? undefined : bytes(rangeEnd);
      return { request: { case: "requestRange", value: rangeRequestOf(bytes(key), end, flags) } };
    }
    case "put": {
      const { args, flags } = parseArguments<PutFlags>(putSyntax(), words);
      const [key = "", value] = args;
      if (flags.ttl !== undefined)
        throw new ConfigError("--ttl is not supported in a transaction; grant a lease, and pass its ID with --lease");
      if (value === undefined && flags.ignoreValue !== true) throw new ConfigError("put needs a key and a value");
      return { request: { case: "requestPut", value: putRequestOf(bytes(key), bytes(value ?? ""), flags) } };
    }
    case "del": {
      const { args, flags } = parseArguments<DeleteFlags>(deleteSyntax(), words);
      const [key = "", rangeEnd] = args;
      const end = rangeEnd === undefined ? undefined : bytes(rangeEnd);
      if (end !== undefined && words.some(({ isAmbiguous }) => isAmbiguous))
        throw new ConfigError(
          'this would delete a range of keys; put the whole key, or each end of the range, in "quotes"',
        );
      return { request: { case: "requestDeleteRange", value: deleteRequestOf(bytes(key), end, flags) } };
    }
    default:
      return undefined;
  }
}

function parseArguments<F>(
  command: Command,
  words: readonly Word[],
): { readonly args: readonly string[]; readonly flags: F } {
  command
    .helpOption(false)
    .exitOverride()
    .configureOutput({ writeOut: () => {}, writeErr: () => {} });
  try {
    command
      .action(() => {})
      .parse(
        words.map(({ latin1 }) => latin1),
        { from: "user" },
      );
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    // The message quotes the words, which have one character per byte.
    const message = Buffer.from(error.message, "latin1").toString();
    throw new ConfigError(truncate(message.replace(/^error: /, "").replaceAll(/\s+/g, " ")));
  }
  return { args: command.args, flags: command.opts() as F };
}

function truncate(line: string): string {
  return line.length > SHOWN_CHARACTERS_MAX ? `${line.slice(0, SHOWN_CHARACTERS_MAX)}...` : line;
}
