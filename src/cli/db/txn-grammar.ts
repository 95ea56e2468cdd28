// etcdctl's syntax of a transaction. Empty lines separate three parts: comparisons, the operations if all hold, and the operations
// otherwise.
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
  deleteWords,
  type GetFlags,
  getWords,
  type PutFlags,
  putRequestOf,
  putWords,
  rangeRequestOf,
} from "./kv-requests.ts";
import { unquotePrefix } from "./quoted-text.ts";
import { hexId } from "./values.ts";

/** The prompt of each part on a terminal. */
export const PROMPTS = ["compares:", "success requests (get, put, del):", "failure requests (get, put, del):"] as const;

/** Reads the lines of a transaction, up to the empty line that ends its third part; the last one may be left out. Throws ConfigError. */
export class TxnReader {
  readonly #parts: readonly [Comparison[], Operation[], Operation[]] = [[], [], []];
  #part = 0;

  /** How many parts have been read. */
  get partsRead(): number {
    return this.#part;
  }

  /** Adds a line, and returns whether the transaction is complete. */
  take(line: string): boolean {
    if (line.trim() === "") this.#part += 1;
    else if (this.#part === 0) this.#parts[0].push(parseComparison(line));
    else this.#parts[this.#part === 1 ? 1 : 2].push(parseOperation(line));
    return this.#part === PROMPTS.length;
  }

  /** The transaction, after the last line. */
  request(): MessageInitShape<typeof TxnRequestSchema> {
    if (this.#part < 2) {
      throw new ConfigError(
        "the transaction is cut short: an empty line ends the comparisons, another one what is done if they hold",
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
  const malformed = (why: string): ConfigError => new ConfigError(`malformed comparison: ${line.trim()} (${why})`);
  const target = COMPARISON.exec(line);
  if (target === null) throw malformed('expected something like value("key") = "text"');
  const key = unquotePrefix(line.slice(target[0].length));
  if (key === undefined) throw malformed("the key must stand in double quotes");
  const relation = RELATION.exec(key.rest);
  if (relation === null) throw malformed("after the key: ) and =, !=, < or >");
  const operand = unquotePrefix(key.rest.slice(relation[0].length));
  if (operand === undefined || operand.rest.trim() !== "")
    throw malformed("the operand must stand in double quotes, and end the line");
  return comparisonOf(target[1] ?? "", key.bytes, relationOf(relation[1]), operand.bytes, malformed);
}

function comparisonOf(
  target: string,
  key: Uint8Array,
  relation: Relation,
  operand: Uint8Array,
  malformed: (why: string) => ConfigError,
): Comparison {
  const number = (): number => {
    const text = Buffer.from(operand).toString();
    const value = Number(text);
    if (!/^-?\d+$/.test(text) || !Number.isSafeInteger(value)) throw malformed("the operand must be an integer");
    return value;
  };
  switch (target.toLowerCase()) {
    case "ver":
    case "version":
      return compare.version(key, relation, number());
    case "c":
    case "create":
      return compare.createRevision(key, relation, number());
    case "m":
    case "mod":
      return compare.modRevision(key, relation, number());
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

function relationOf(text: string | undefined): Relation {
  return text === "!=" || text === "<" || text === ">" ? text : "=";
}

/** `put`, `get` or `del` with the words and flags of the command of that name. Throws ConfigError. */
export function parseOperation(line: string): Operation {
  const [name, ...words] = splitWords(line);
  const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
  switch (name) {
    case "get": {
      const { args, flags } = read<GetFlags>(getWords(), words, line);
      const [key = "", rangeEnd] = args;
      const end = rangeEnd === undefined ? undefined : bytes(rangeEnd);
      return { request: { case: "requestRange", value: rangeRequestOf(bytes(key), end, flags) } };
    }
    case "put": {
      const { args, flags } = read<PutFlags>(putWords(), words, line);
      const [key = "", value] = args;
      if (value === undefined && flags.ignoreValue !== true)
        throw new ConfigError(`${line.trim()}: put needs a key and a value`);
      return { request: { case: "requestPut", value: putRequestOf(bytes(key), bytes(value ?? ""), flags) } };
    }
    case "del": {
      const { args, flags } = read<DeleteFlags>(deleteWords(), words, line);
      const [key = "", rangeEnd] = args;
      const end = rangeEnd === undefined ? undefined : bytes(rangeEnd);
      return { request: { case: "requestDeleteRange", value: deleteRequestOf(bytes(key), end, flags) } };
    }
    default:
      throw new ConfigError(`invalid request in a transaction: ${line.trim()}; allowed: get, put, del`);
  }
}

function read<F>(
  command: Command,
  words: readonly string[],
  line: string,
): { readonly args: readonly string[]; readonly flags: F } {
  command.exitOverride().configureOutput({ writeOut: () => {}, writeErr: () => {} });
  try {
    command.action(() => {}).parse([...words], { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    throw new ConfigError(`${line.trim()}: ${error.message.replace(/^error: /, "").replaceAll(/\s*\n\s*/g, " ")}`);
  }
  return { args: command.args, flags: command.opts() as F };
}

/**
 * Splits a line into words, with one character per byte. Spaces separate words, and # starts a comment. Double quotes allow escapes; single
 * quotes don't.
 */
function splitWords(line: string): readonly string[] {
  const words: string[] = [];
  let rest = line.trim();
  while (rest !== "" && !rest.startsWith("#")) {
    const quoted = rest.startsWith('"') ? unquotePrefix(rest) : undefined;
    const single = /^'([^']*)'/.exec(rest);
    const plain = /^\S+/.exec(rest)?.[0] ?? "";
    if (quoted !== undefined) {
      words.push(Buffer.from(quoted.bytes).toString("latin1"));
      rest = quoted.rest.trimStart();
    } else {
      words.push(Buffer.from(single?.[1] ?? plain).toString("latin1"));
      rest = rest.slice((single?.[0] ?? plain).length).trimStart();
    }
  }
  return words;
}
