// Writes a trace file, followed by its index. The file is gzipped if its name ends in ".gz".
import { closeSync, mkdirSync, openSync, writeSync } from "node:fs";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { messageOf } from "../../base/index.ts";
import {
  type Keyframe,
  type KeyframePlace,
  type TraceEvent,
  type TraceIndex,
  TraceWriter,
} from "../../lab/trace/index.ts";

/** The size of a write. In a gzipped file, each chunk is a gzip member that can be read alone. */
const CHUNK_CHARACTERS = 128 * 1024;

/**
 * A trace file being written. Only the constructor throws: after a disk error, writing stops and `failure` has the
 * reason. Each keyframe starts a new chunk, so that a reader can seek to it.
 */
export class TraceFile {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #gzipped: boolean;
  readonly #writer: TraceWriter;
  readonly #keyframeOffsets: KeyframePlace[] = [];
  #pending: string[] = [];
  #pendingCharacters = 0;
  /** Bytes in the file. */
  #written = 0;
  #failure: string | undefined;

  /** Creates or truncates the file, and creates its directory. Throws the file system's error. */
  constructor(file: string, options: { readonly keyframeEvents?: number } = {}) {
    mkdirSync(path.dirname(file), { recursive: true });
    this.#path = file;
    this.#descriptor = openSync(file, "w");
    this.#gzipped = file.endsWith(".gz");
    this.#writer = new TraceWriter((line, keyframe) => this.#appendLine(line, keyframe), options);
  }

  /** The error that stopped writing, if any. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** How many events have been written. */
  get eventCount(): number {
    return this.#writer.eventCount;
  }

  /** Writes an event as TraceWriter does. */
  write(event: TraceEvent): TraceEvent {
    return this.#writer.write(event);
  }

  /** Writes the buffered events. The file can then be read up to here, even if it is never closed. */
  flush(): void {
    if (this.#pending.length === 0) return;
    const text = `${this.#pending.join("\n")}\n`;
    this.#pending = [];
    this.#pendingCharacters = 0;
    if (this.#failure !== undefined) return;
    const bytes = this.#gzipped ? gzipSync(text) : Buffer.from(text, "utf8");
    try {
      for (let done = 0; done < bytes.length;) done += writeSync(this.#descriptor, bytes, done);
      this.#written += bytes.length;
    } catch (error) {
      this.#failure = `${this.#path}: ${messageOf(error)}`;
    }
  }

  /** Writes the buffered events and the index, and closes the file. Do not write afterwards. */
  close(): void {
    this.flush();
    const { lastAt: at, eventCount: events } = this.#writer;
    const index: TraceIndex = { type: "index", at, events, keyframes: this.#keyframeOffsets };
    this.#appendLine(JSON.stringify(index), undefined);
    this.flush();
    closeSync(this.#descriptor);
  }

  #appendLine(line: string, keyframe: Keyframe | undefined): void {
    if (keyframe !== undefined) {
      this.flush();
      this.#keyframeOffsets.push({ at: keyframe.at, events: keyframe.events, offset: this.#written });
    }
    this.#pending.push(line);
    this.#pendingCharacters += line.length;
    if (this.#pendingCharacters >= CHUNK_CHARACTERS) this.flush();
  }
}
