// Loads a trace in time slices, so that the page stays responsive and can render it incrementally.

import { messageOf } from "../../../src/base/index.ts";
import { Recording } from "../../../src/lab/explain/index.ts";
import { TraceReader } from "../../../src/lab/trace/index.ts";
import { chunksOf, decompressed } from "../../shared/gunzip.ts";
import { wrongKindOf } from "../../shared/wrong-kind.ts";
import { sentence } from "../sentence.ts";
import type { Content, Source } from "./source.ts";

/** The progress of reading. A corrupt or stopped trace is usable up to that point. */
export interface Progress {
  readonly state: "reading" | "complete" | "incomplete" | "stopped" | "damaged" | "unavailable";
  /** The fraction of the file that has been read; undefined if its size is unknown. */
  readonly fraction: number | undefined;
  readonly damage?: Damage;
  /** Why a file is incomplete or unavailable. */
  readonly problem?: string;
  /** The bytes that were read. The file itself may have been replaced since. */
  readonly content?: Blob;
}

export interface Damage {
  readonly line: number;
  /** Why the line could not be read. */
  readonly reason: string;
  /** The content of the line. Absent if the file ended or could not be decompressed. */
  readonly text?: string;
}

/** The reader yields to the browser after this long. */
const SLICE_MS = 12;

/** Reads `source` into a recording. Calls `onProgress` after each time slice, and at the end. */
export function readTrace(
  source: Source,
  { signal, onProgress }: { readonly signal: AbortSignal; readonly onProgress: (progress: Progress) => void },
): Recording {
  const recording = new Recording();
  void new TraceLoader(recording, signal, onProgress).read(source);
  return recording;
}

class TraceLoader {
  readonly #recording: Recording;
  readonly #signal: AbortSignal;
  readonly #onProgress: (progress: Progress) => void;
  readonly #reader = new TraceReader();
  /** A browser keeps blobs outside the page's memory. */
  readonly #content: Blob[] = [];
  #bytes = 0;
  #bytesRead = 0;

  constructor(recording: Recording, signal: AbortSignal, onProgress: (progress: Progress) => void) {
    this.#recording = recording;
    this.#signal = signal;
    this.#onProgress = onProgress;
  }

  async read(source: Source): Promise<void> {
    let content: Content;
    try {
      content = await source.open();
    } catch (error) {
      const problem = messageOf(error);
      return this.#onProgress({ state: "unavailable", fraction: undefined, problem });
    }
    this.#bytes = content.bytes ?? 0;
    const chunks = this.#keepBytes(content.stream);
    let damage: Damage | undefined;
    try {
      damage = await this.#readLines(this.#decode(chunks));
      if (damage === undefined && this.#reader.run === undefined) damage = { line: 1, reason: "the file is empty" };
    } catch (error) {
      const reason = error instanceof TypeError ? "the compressed data is corrupt or truncated" : String(error);
      damage = { line: this.#reader.lineNumber + 1, reason };
    }
    // A response that is left half read would keep its connection.
    void chunks.return(undefined);
    this.#recording.complete();
    const problem = damage !== undefined && this.#reader.run === undefined ? await otherKindText(source) : undefined;
    if (problem !== undefined) return this.#onProgress({ state: "unavailable", fraction: undefined, problem });
    this.#onProgress(this.#finalProgress(damage));
  }

  #finalProgress(damage: Damage | undefined): Progress {
    const [fraction, content, gap] = [this.#fractionRead(), new Blob(this.#content), this.#reader.gap];
    if (damage !== undefined) return { state: "damaged", fraction, content, damage };
    if (this.#signal.aborted) return { state: "stopped", fraction, content };
    if (gap !== undefined) return { state: "incomplete", fraction, content, problem: sentence(gap) };
    return { state: "complete", fraction, content };
  }

  #fractionRead(): number | undefined {
    return this.#bytes === 0 ? undefined : Math.min(1, this.#bytesRead / this.#bytes);
  }

  async *#keepBytes(stream: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunksOf(stream)) {
      this.#bytesRead += chunk.length;
      this.#content.push(new Blob([chunk.slice()]));
      yield chunk;
    }
  }

  async *#decode(chunks: AsyncGenerator<Uint8Array>): AsyncGenerator<string> {
    const decoder = new TextDecoder();
    for await (const chunk of decompressed(chunks)) yield decoder.decode(chunk, { stream: true });
    yield decoder.decode();
  }

  async #readLines(texts: AsyncIterable<string>): Promise<Damage | undefined> {
    let rest = "";
    let began = performance.now();
    for await (const text of texts) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const damage = this.#readLine(line);
        if (damage !== undefined) return damage;
        if (performance.now() - began < SLICE_MS) continue;
        this.#onProgress({ state: "reading", fraction: this.#fractionRead() });
        await nextTask();
        if (this.#signal.aborted) return undefined;
        began = performance.now();
      }
    }
    if (rest.trim() === "") return undefined;
    // The last line has no line feed, and may be incomplete if the writer was killed.
    return this.#readLine(rest);
  }

  #readLine(text: string): Damage | undefined {
    const result = this.#reader.read(text);
    if (result.kind === "event") this.#recording.add(result.event);
    return result.kind === "error" ? { line: this.#reader.lineNumber, reason: result.reason, text } : undefined;
  }
}

/** Returns what a file is if it is not a trace, and undefined if it may be a corrupt one. */
function otherKindText(source: Source): Promise<string | undefined> {
  return source.open().then(
    ({ stream }) => wrongKindOf({ name: source.name, stream }, { noun: "a trace", kinds: ["trace"] }),
    () => undefined,
  );
}

/** Yields to the browser, without the 4 ms minimum delay of timers. */
function nextTask(): Promise<void> {
  return new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => {
      port1.close();
      resolve();
    };
    port2.postMessage(undefined);
  });
}
