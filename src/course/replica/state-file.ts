// The durable state of a replica, as lines of JSON in one file of its own directory. A course run kills processes,
// never the machine. So data survives once it is written to the operating system: the file needs no sync, and only its
// last line can be torn.
import { mkdirSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Entry, HardState } from "../../raft/index.ts";
import type { JsonObject } from "../protocol.ts";
import type { Answered } from "./answers.ts";
import type { DurableState } from "./course-replica.ts";
import { decodeEntry, encodeEntry } from "./peer-messages.ts";

const headerOf = (version: number): string => JSON.stringify({ keelson: "course-state", version });
const header = headerOf(3);
/** Version 2 had no gets in its log. Version 1 also stored each put as a nested JSON string, and had no `answered`. */
const readableHeaders = [header, headerOf(2), headerOf(1)];

/** Thrown when the file is not one of ours, or is damaged before its last line. */
export class StateFileError extends Error {
  override readonly name = "StateFileError";
}

/** The durable state of one replica. */
export class StateFile {
  readonly #descriptor: number;
  /** The state that was found; undefined at the first start. */
  readonly restored: DurableState | undefined;

  /** Opens (or creates) `directory`/state.jsonl. Throws StateFileError when it cannot be understood. */
  constructor(directory: string) {
    mkdirSync(directory, { recursive: true });
    const path = join(directory, "state.jsonl");
    this.restored = load(path);
    // Each start rewrites the file without a torn line and without replaced entries.
    const temporaryPath = `${path}.new`;
    writeFileSync(temporaryPath, `${[header, ...encode(this.restored ?? {})].join("\n")}\n`);
    renameSync(temporaryPath, path);
    this.#descriptor = openSync(path, "a");
  }

  /** Appends the changes in one write. */
  save(changes: DurableState): void {
    const lines = encode(changes);
    if (lines.length > 0) writeFileSync(this.#descriptor, `${lines.join("\n")}\n`);
  }
}

/** Encodes the changes as a single line, so that a torn write loses all or none of them. No changes yield no line. */
function encode({ entries = [], hardState, answered }: DurableState): string[] {
  if (entries.length === 0 && hardState === undefined && answered === undefined) return [];
  const encodedEntries = entries.length > 0 ? entries.map(encodeEntry) : undefined;
  return [JSON.stringify({ entries: encodedEntries, hardState, answered })];
}

function load(path: string): DurableState | undefined {
  const text = readIfPresent(path);
  if (text === undefined) return undefined;
  const lines = text.split("\n");
  // The text after the last line end is a torn line, or empty.
  lines.pop();
  const [first = "", ...rest] = lines;
  if (!readableHeaders.includes(first))
    throw new StateFileError(`${path} is not a state file of this version; remove it to start with an empty state`);
  const entries: Entry[] = [];
  let state: DurableState = {};
  for (const [at, line] of rest.entries()) {
    try {
      const changes = parse(line);
      replaceEntries(entries, changes.entries ?? []);
      state = { ...state, ...changes, entries };
    } catch (cause) {
      const lineNumber = at + 2; // line 1 is the header
      throw new StateFileError(`${path}:${lineNumber} is corrupt; the replica's state cannot be trusted`, { cause });
    }
  }
  return state;
}

/** Replaces the log from the first added index on. The log is never compacted, so its indexes count up from 1. */
function replaceEntries(log: Entry[], added: readonly Entry[]): void {
  if (added[0] !== undefined) log.splice(added[0].index - 1);
  for (const entry of added) {
    if (entry.index !== log.length + 1) throw new TypeError("the log has a gap in its indexes");
    log.push(entry);
  }
}

function parse(text: string): DurableState {
  const line: unknown = JSON.parse(text);
  if (typeof line !== "object" || line === null || Array.isArray(line))
    throw new TypeError("the line is not a JSON object");
  const { entries, hardState, answered, snapshot } = line as JsonObject;
  if (snapshot !== undefined) throw new TypeError("compacted logs in format version 1 are not supported");
  return {
    ...(entries !== undefined && { entries: decodeEntries(entries) }),
    ...(hardState !== undefined && { hardState: decodeHardState(hardState as JsonObject) }),
    ...(answered !== undefined && { answered: decodeAnswered(answered as JsonObject) }),
  };
}

function decodeEntries(value: unknown): Entry[] {
  return (value as unknown[][]).map(([index, term, put]) => {
    // A put is a string only in format version 1.
    const parts = typeof put === "string" ? JSON.parse(put) : put;
    const entry = decodeEntry(parts === undefined ? [index, term] : [index, term, parts]);
    if (entry === undefined) throw new TypeError("invalid log entry");
    return entry;
  });
}

function decodeHardState({ currentTerm, votedFor, commitIndex }: JsonObject): HardState {
  if (typeof currentTerm !== "number" || typeof commitIndex !== "number")
    throw new TypeError("invalid hardState field");
  return { currentTerm, votedFor: typeof votedFor === "string" ? votedFor : undefined, commitIndex };
}

function decodeAnswered({ through, doubtful }: JsonObject): Answered {
  const isValid = typeof through === "number" && Array.isArray(doubtful) && doubtful.every(Number.isInteger);
  if (!isValid) throw new TypeError('invalid "answered" field');
  return { through, doubtful: doubtful as number[] };
}

function readIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
