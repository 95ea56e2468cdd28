// The flags that the commands on traces share.
import { type Command, InvalidArgumentError } from "commander";
import type { EventFilter } from "../../../lab/analysis/index.ts";
import { ConfigError, listOf, type ValueParser } from "../../flags.ts";

/** Accepts a time: seconds, or a number with its unit, s or ms. Returns ms. */
export const time: ValueParser<number> = (text) => {
  const match = /^(?<number>\d+(?:\.\d+)?|\.\d+)(?<unit>ms|s)?$/.exec(text);
  const { number, unit = "s" } = match?.groups ?? {};
  if (number === undefined)
    throw new InvalidArgumentError("Allowed: seconds, 0 or more, or a number with its unit: 12.5, 12.5s, 800ms.");
  return unit === "ms" ? Number(number) : Number(number) * 1000;
};

/** Accepts a term or a range of terms, both ends included. */
const parseTerms: ValueParser<{ readonly from: number; readonly to: number }> = (text) => {
  const match = /^(?<from>\d+)(?:\.\.(?<to>\d+))?$/.exec(text);
  const { from, to = from } = match?.groups ?? {};
  if (from === undefined || Number(to) < Number(from)) {
    throw new InvalidArgumentError("Allowed: a term, or two with .. between them: 5, 5..7.");
  }
  return { from: Number(from), to: Number(to) };
};

/** Creates a parser for a comma-separated list of names. `words` describes the names in error messages. */
function nameList(words: string): ValueParser<readonly string[]> {
  return listOf({ pattern: /./, words });
}

/** The values of the flags that `addFilterOptions` adds. */
export interface FilterOptions {
  readonly node?: readonly string[];
  readonly type?: readonly string[];
  readonly message?: readonly string[];
  readonly term?: { readonly from: number; readonly to: number };
  readonly key?: readonly string[];
  readonly from?: number;
  readonly to?: number;
  readonly all: boolean;
}

/** Adds the flags that filter events. */
export function addFilterOptions(command: Command): Command {
  return command
    .option("--node <ids>", "filter by replicas or clients, for example n1,n3", nameList("ids"))
    .option("--type <types>", "filter by event or message types, for example state,append", nameList("types"))
    .option("--message <types>", "show only messages of these types", nameList("types of messages"))
    .option("--term <terms>", "filter by term, for example 5 or 5..7", parseTerms)
    .option("--key <keys>", "filter operations, messages and log entries by key", nameList("keys"))
    .option("--from <time>", "start time, for example 12.5 (seconds) or 800ms", time)
    .option("--to <time>", "end time", time)
    .option("--all", "include every heartbeat, timer start and write start", false);
}

/** The filter that the flags describe. Throws ConfigError when they contradict each other. */
export function filterOf({ node, type, message, term, key, from, to, all }: FilterOptions): EventFilter {
  if (from !== undefined && to !== undefined && from > to) {
    throw new ConfigError(`--from ${from} ms is after --to ${to} ms`);
  }
  return { nodes: node, types: type, messages: message, terms: term, keys: key, fromMs: from, toMs: to, all };
}
