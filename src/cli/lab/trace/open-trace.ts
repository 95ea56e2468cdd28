// The reader of trace files, plain or gzipped, and of standard input. It reads in chunks, from the start or from a
// keyframe.
import { existsSync, statSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import path from "node:path";
import { messageOf } from "../../../base/index.ts";
import { GZIPPED_TRACE_FILE, TRACE_FILE } from "../../../course/log/index.ts";
import { TraceReader, type TraceReadResult } from "../../../lab/trace/index.ts";
import { InputError, textPieces } from "../../../platform/input/index.ts";
import { writeStderr } from "../../../platform/terminal/index.ts";
import { ConfigError } from "../../flags.ts";
import { rejectWrongKind } from "../wrong-kind.ts";
import { findSeekPoint } from "./seek-point.ts";

/** An event or a keyframe. */
export type TraceItem = Extract<TraceReadResult, { kind: "event" | "keyframe" }>;

/** The options of `readTrace`. */
export interface OpenTraceOptions {
  /** Events before this time, in ms, are not needed: the reader may begin at a keyframe before it. */
  readonly fromMs?: number | undefined;
  /** Receives one-line warnings about a trace that is still readable. Default: standard error. */
  readonly warn?: (text: string) => void;
}

const STDIN = "-";
const CHUNK_BYTES = 256 * 1024;

/**
 * Reads a trace in batches of items. The first item is always the run event; after a seek, the second is the keyframe.
 * Throws ConfigError with file, line and reason for invalid input. A truncated last line, left by a killed writer, is
 * skipped with a warning.
 */
export async function* readTrace(
  file: string,
  { fromMs, warn = toStderr }: OpenTraceOptions = {},
): AsyncGenerator<readonly TraceItem[], void, undefined> {
  const parser = new TraceParser(file, warn);
  if (file === STDIN) {
    yield* parser.parse(textPieces(process.stdin));
    return;
  }
  const handle = await openFile(resolveTracePath(file));
  try {
    const seek = fromMs === undefined ? undefined : await findSeekPoint(handle, fromMs);
    if (seek !== undefined) {
      yield parser.parseRunLine(seek.runLine);
      parser.continueAt(seek);
    }
    // A pipe fails if it is given a position, even 0.
    const start = seek?.offset;
    yield* parser.parse(textPieces(handle.createReadStream({ start, highWaterMark: CHUNK_BYTES, autoClose: false })));
  } catch (error) {
    rejectWrongKind(resolveTracePath(file), { noun: "a trace", kinds: ["trace", "newer-trace"] });
    throw error;
  } finally {
    await handle.close();
  }
}

/** Resolves a trace file or a run directory to the path of the trace file. Throws ConfigError. */
export function resolveTracePath(location: string): string {
  try {
    if (!statSync(location).isDirectory()) return location;
  } catch (error) {
    throw new ConfigError(`${location}: ${messageOf(error)}`);
  }
  const file = [TRACE_FILE, GZIPPED_TRACE_FILE].map((name) => path.join(location, name)).find(existsSync);
  if (file !== undefined) return file;
  throw new ConfigError(
    `${location}: this is a directory; give the trace in it, or the directory of one run, which has ${TRACE_FILE}`,
  );
}

function toStderr(text: string): void {
  writeStderr(`keelson: warning: ${text}\n`);
}

async function openFile(file: string): Promise<FileHandle> {
  try {
    return await open(file);
  } catch (error) {
    throw new ConfigError(`${file}: ${messageOf(error)}`);
  }
}

/** Parses text into items, and reports errors with file and line. */
class TraceParser {
  readonly #file: string;
  readonly #warn: (text: string) => void;
  readonly #reader = new TraceReader();
  /** The position from which lines are counted. */
  #origin = "";

  constructor(file: string, warn: (text: string) => void) {
    this.#file = file === STDIN ? "standard input" : file;
    this.#warn = warn;
  }

  /** Reads the run line alone. */
  parseRunLine(line: string): readonly TraceItem[] {
    return this.#parseLines([line]);
  }

  /** Resumes at a keyframe, whose line comes next. */
  continueAt({ at, events }: { readonly at: number; readonly events: number }): void {
    this.#reader.seek({ at, events });
    this.#origin = `(after event ${events})+`;
  }

  async *parse(pieces: AsyncIterable<string>): AsyncGenerator<readonly TraceItem[]> {
    try {
      for await (const piece of pieces) {
        if (piece.endsWith("\n")) yield this.#parseLines(piece.slice(0, -1).split("\n"));
        else if (piece.trim() !== "") yield this.#parseLast(piece);
      }
    } catch (error) {
      throw error instanceof InputError ? new ConfigError(`${this.#file}: ${error.message}`) : error;
    }
    if (this.#reader.run === undefined) throw new ConfigError(`${this.#file}:1: not a trace: it is empty`);
    if (this.#reader.gap !== undefined) this.#warn(`${this.#file}: ${this.#reader.gap}`);
  }

  #parseLines(lines: readonly string[]): readonly TraceItem[] {
    const items: TraceItem[] = [];
    for (const line of lines) {
      const result = this.#reader.read(line);
      if (result.kind === "event" || result.kind === "keyframe") items.push(result);
      else if (result.kind === "error") {
        throw new ConfigError(`${this.#file}:${this.#origin}${this.#reader.lineNumber}: ${result.reason}`);
      }
    }
    return items;
  }

  /** Parses a last line without a newline, which may be complete or truncated. */
  #parseLast(line: string): readonly TraceItem[] {
    try {
      JSON.parse(line);
    } catch {
      if (this.#reader.run !== undefined) {
        this.#warn(`${this.#file}: ends in the middle of a line; ignoring the incomplete line`);
        return [];
      }
    }
    return this.#parseLines([line]);
  }
}
