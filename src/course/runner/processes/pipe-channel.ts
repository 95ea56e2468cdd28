// The stdin and stdout of a replica's process, with one message per line.
import type { ChildProcess } from "node:child_process";
import type { Writable } from "node:stream";
import type { Channel, ChannelListener } from "./channel.ts";

/** Limits the memory used for input that a paused or slow process has not read, and for an unterminated output line. */
export const PIPE_BYTES_MAX = 64 * 1024 * 1024;

const NEWLINE = 0x0a;

/**
 * A channel that buffers input while the pipe is full, so that a process that stops reading cannot stall the runner.
 */
export class PipeChannel implements Channel {
  readonly usesPipes = true;
  readonly args = [];
  readonly #greeting: string;
  readonly #listener: ChannelListener;
  #stdin: Writable | undefined;
  /** The chunks of the unfinished line. */
  #chunks: Buffer[] = [];
  #unfinishedBytes = 0;

  /** `greeting` is the first line that each process receives. */
  constructor(greeting: string, listener: ChannelListener) {
    this.#greeting = greeting;
    this.#listener = listener;
  }

  attach({ stdin, stdout }: Pick<ChildProcess, "stdin" | "stdout">): void {
    this.#stdin = stdin ?? undefined;
    this.#takeLine();
    // The process has exited or closed its stdin. The runner detects this from the exit event or from missing
    // responses.
    stdin?.on("error", () => {});
    stdout?.on("data", (chunk: Buffer) => this.#receive(chunk));
    this.send(this.#greeting);
  }

  send(message: Buffer | string): void {
    const stdin = this.#stdin;
    if (stdin?.writable !== true) return;
    const bytes = typeof message === "string" ? Buffer.from(message) : message;
    if (stdin.writableLength > PIPE_BYTES_MAX)
      return this.#listener.sendFailed(new Error(`stdin has ${stdin.writableLength} unread bytes`), bytes.length);
    stdin.write(Buffer.concat([bytes, Buffer.of(NEWLINE)]));
  }

  close(): void {
    this.#stdin?.destroy();
  }

  #receive(chunk: Buffer): void {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, start)) {
      this.#chunks.push(chunk.subarray(start, end));
      this.#listener.datagram(this.#takeLine());
      start = end + 1;
    }
    this.#chunks.push(chunk.subarray(start));
    this.#unfinishedBytes += chunk.length - start;
    if (this.#unfinishedBytes > PIPE_BYTES_MAX) this.#listener.datagram(this.#takeLine());
  }

  #takeLine(): Buffer {
    const line = Buffer.concat(this.#chunks);
    this.#chunks = [];
    this.#unfinishedBytes = 0;
    return line;
  }
}
