// Ways to make one record of the log durable, measured with as many processes at once as a small cluster has on one machine:
// `node bench/log-sync.ts [--seconds 3] [--processes 3] [--bytes 1024]`. One append at a time in each process, as the log does.
import { spawn } from "node:child_process";
import fs from "node:fs";
import fsPromises from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { quantile } from "../src/base/index.ts";

const SEGMENT_BYTES = 16 * 1024 * 1024;
const { values: flags } = parseArgs({
  options: {
    seconds: { type: "string", default: "3" },
    processes: { type: "string", default: "3" },
    bytes: { type: "string", default: "1024" },
    /** For the processes that this one starts. */
    way: { type: "string" },
    file: { type: "string", default: "" },
  },
});
const bytes = Math.ceil(Number(flags.bytes) / 512) * 512;
const record = Buffer.alloc(bytes, 7);

type Append = (at: number) => Promise<void>;

const WAYS: Readonly<Record<string, (file: string) => Promise<Append>>> = {
  "blocking calls": async (file) => {
    const descriptor = fs.openSync(file, "r+");
    return async (at) => {
      fs.writeSync(descriptor, record, 0, bytes, at);
      fs.fdatasyncSync(descriptor);
    };
  },
  "FileHandle: write, datasync": async (file) => {
    const handle = await fsPromises.open(file, "r+");
    return async (at) => {
      await handle.write(record, 0, bytes, at);
      await handle.datasync();
    };
  },
  "callbacks: write, fdatasync": async (file) => {
    const descriptor = fs.openSync(file, "r+");
    return (at) =>
      new Promise((resolve, reject) => {
        const done = (error: Error | null): void => (error === null ? resolve() : reject(error));
        fs.write(descriptor, record, 0, bytes, at, (error) =>
          error === null ? fs.fdatasync(descriptor, done) : done(error),
        );
      });
  },
  "callback: write with O_DSYNC": async (file) => {
    const descriptor = fs.openSync(file, fs.constants.O_RDWR | fs.constants.O_DSYNC);
    return (at) =>
      new Promise((resolve, reject) => {
        fs.write(descriptor, record, 0, bytes, at, (error) => (error === null ? resolve() : reject(error)));
      });
  },
  "a thread of its own, Atomics": async (file) => {
    const shared = new SharedArrayBuffer(16 + bytes);
    const signals = new Int32Array(shared, 0, 4);
    new Worker(new URL(import.meta.url), { workerData: { shared, file }, argv: process.argv.slice(2) });
    return async (at) => {
      record.copy(Buffer.from(shared, 16));
      signals[1] = at;
      const done = Atomics.waitAsync(signals, 2, 0);
      Atomics.store(signals, 0, 1);
      Atomics.notify(signals, 0);
      await done.value;
      Atomics.store(signals, 2, 0);
    };
  },
};

/** The worker thread: on each request, it writes and syncs with blocking calls. */
function serve({ shared, file }: { readonly shared: SharedArrayBuffer; readonly file: string }): never {
  const signals = new Int32Array(shared, 0, 4);
  const descriptor = fs.openSync(file, "r+");
  for (;;) {
    Atomics.wait(signals, 0, 0);
    Atomics.store(signals, 0, 0);
    fs.writeSync(descriptor, Buffer.from(shared, 16), 0, bytes, signals[1]);
    fs.fdatasyncSync(descriptor);
    Atomics.store(signals, 2, 1);
    Atomics.notify(signals, 2);
  }
}

async function measure(way: string, file: string): Promise<void> {
  const zeros = Buffer.alloc(SEGMENT_BYTES);
  fs.writeFileSync(file, zeros, { flush: true });
  const append = await WAYS[way]?.(file);
  if (append === undefined) throw new Error(`no such way: ${way}`);
  let at = 0;
  const next = (): Promise<void> => {
    at = at + 2 * bytes > SEGMENT_BYTES ? 0 : at + bytes;
    return append(at);
  };
  for (let warm = 0; warm < 300; warm++) await next();
  const milliseconds: number[] = [];
  const before = process.cpuUsage();
  const end = performance.now() + Number(flags.seconds) * 1000;
  for (let began = performance.now(); began < end; ) {
    await next();
    const now = performance.now();
    milliseconds.push(now - began);
    began = now;
  }
  const { user, system } = process.cpuUsage(before);
  const figures = {
    appends: milliseconds.length,
    p50: quantile(milliseconds, 0.5) ?? 0,
    p99: quantile(milliseconds, 0.99) ?? 0,
    cpuUs: (user + system) / milliseconds.length,
  };
  console.log(JSON.stringify(figures));
  process.exit();
}

async function child(
  way: string,
  file: string,
): Promise<Readonly<Record<"appends" | "p50" | "p99" | "cpuUs", number>>> {
  const words = [
    import.meta.filename,
    "--way",
    way,
    "--file",
    file,
    "--seconds",
    flags.seconds,
    "--bytes",
    flags.bytes,
  ];
  const { stdout } = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] });
  return JSON.parse(Buffer.concat(await stdout.toArray()).toString());
}

async function compare(): Promise<void> {
  const directory = fs.mkdtempSync(path.join(process.cwd(), ".log-sync-"));
  console.log(
    `${flags.processes} processes on ${os.availableParallelism()} cores, records of ${bytes} bytes; mean of the processes`,
  );
  try {
    for (const way of Object.keys(WAYS)) {
      const files = Array.from({ length: Number(flags.processes) }, (_, number) =>
        path.join(directory, String(number)),
      );
      const all = await Promise.all(files.map((file) => child(way, file)));
      const mean = (of: "appends" | "p50" | "p99" | "cpuUs"): number =>
        all.reduce((sum, figures) => sum + figures[of], 0) / all.length;
      const rate = Math.round(mean("appends") / Number(flags.seconds));
      console.log(
        `${way.padEnd(30)} ${rate} appends/s, p50 ${mean("p50").toFixed(2)} ms, p99 ${mean("p99").toFixed(1)} ms, CPU ${mean("cpuUs").toFixed(0)} us an append`,
      );
    }
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
}

if (!isMainThread) serve(workerData);
else if (flags.way === undefined) await compare();
else await measure(flags.way, flags.file);
