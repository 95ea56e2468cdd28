// Handles console output from simulated code. The terminal shows the output of all runs, whereas a trace records the
// output of one run, attributed to each process.
import fs from "node:fs";
import { format } from "node:util";
import { currentIncarnation, type Patches, type SeedRun } from "../../lab/engine/index.ts";

const STREAMS = [
  { stream: "stdout", fd: 1, methods: ["log", "info", "debug"] },
  { stream: "stderr", fd: 2, methods: ["warn", "error"] },
] as const;

/**
 * Loggers such as pino write to standard output through Node's thread pool, which would end at a real time. The
 * callback is called even if the app crashes, because other apps may share the logger.
 */
export function writeOutputAtOnce(patches: Patches): void {
  patches.wrap(fs, "write", (original) => (fd, ...rest) => {
    const done = rest.at(-1);
    const isOutput = STREAMS.some((each) => each.fd === fd);
    if (!isOutput || currentIncarnation() === undefined || typeof done !== "function") return original(fd, ...rest);
    const write = async (): Promise<number> => writeThroughFullPipe([fd, ...rest.slice(0, -1)]);
    return void write().then(
      (bytes) => done(null, bytes, rest[0]),
      (error) => done(error),
    );
  });
}

/**
 * Retries until the pipe has space. Otherwise the logger would retry with a virtual timer, and the run would depend on
 * how fast the pipe is read.
 */
function writeThroughFullPipe(args: readonly unknown[]): number {
  for (;;) {
    try {
      return Reflect.apply(fs.writeSync, fs, args);
    } catch (error) {
      if (Object(error).code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
}

/** Adds each line that simulated code prints to the trace. The lines are still printed. */
export function traceOutput(patches: Patches, run: SeedRun): void {
  // Avoids recording a line twice: the console calls `stream.write`, which may call `fs.writeSync`.
  let depth = 0;
  for (const { stream, fd, methods } of STREAMS) {
    const trace = <Owner extends object>(
      owner: Owner,
      name: keyof Owner,
      textOf: (args: unknown[]) => string | false,
    ): void =>
      patches.wrap(owner, name, (original) => (...args) => {
        const writer = currentIncarnation();
        const printed = depth === 0 && writer?.isDead === false && textOf(args);
        if (writer === undefined || printed === false) return original.apply(owner, args);
        for (const text of printed.replace(/\n$/, "").split("\n"))
          run.emit((at) => ({ type: "replica-output", at, replica: writer.name, stream, text }));
        depth++;
        try {
          return original.apply(owner, args);
        } finally {
          depth--;
        }
      });
    for (const method of methods) trace(console, method, (args) => format(...args));
    trace(process[stream], "write", ([chunk]) => String(chunk));
    trace(fs, "writeSync", ([target, chunk]) => target === fd && String(chunk));
  }
}
