// A probe that `npm run bench -- --timeline` loads into a member. It records the times of socket reads, socket writes and log writes.
import fs, { writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import path from "node:path";
import type { Readable } from "node:stream";

/** One action of a member. Times are in ms of the machine's monotonic clock, which all processes share. */
export type Step =
  | { readonly at: number; readonly what: "reads" | "writes"; readonly localPort: number; readonly remotePort: number }
  | { readonly at: number; readonly what: "begins to write the log" | "has written the log" };

/** Names the directory for the records, which go to DIRECTORY/PID.json. */
export const DIRECTORY_VARIABLE = "KEELSON_TIMELINE_DIRECTORY";

export function now(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

const directory = process.env[DIRECTORY_VARIABLE];
if (directory !== undefined) watch(directory);

function watch(directory: string): void {
  const steps: Step[] = [];
  const noteSocket = (what: "reads" | "writes", { localPort = 0, remotePort = 0 }: net.Socket): void => {
    steps.push({ at: now(), what, localPort, remotePort });
  };
  const socket = net.Socket.prototype;
  const { push, _write: write, _writev: writev } = socket;
  socket.push = function (this: net.Socket, ...chunk: Parameters<Readable["push"]>) {
    noteSocket("reads", this);
    return push.apply(this, chunk);
  };
  socket._write = function (this: net.Socket, ...chunk) {
    noteSocket("writes", this);
    write.apply(this, chunk);
  };
  socket._writev = function (this: net.Socket, ...chunks) {
    noteSocket("writes", this);
    writev?.apply(this, chunks);
  };
  const { writeSync, write: writeLater } = fs;
  // Only the log is written at positions.
  const isLog = ([, , , , position]: readonly unknown[]): boolean => typeof position === "number";
  const noteLog = (what: "begins to write the log" | "has written the log"): void => {
    steps.push({ at: now(), what });
  };
  Object.assign(fs, {
    writeSync(...call: Parameters<typeof writeSync>) {
      if (isLog(call)) noteLog("begins to write the log");
      const written = writeSync(...call);
      if (isLog(call)) noteLog("has written the log");
      return written;
    },
    write(...call: unknown[]) {
      const done = call.pop() as (...result: unknown[]) => void;
      if (isLog(call)) noteLog("begins to write the log");
      const written = (...result: unknown[]): void => {
        if (isLog(call)) noteLog("has written the log");
        done(...result);
      };
      Reflect.apply(writeLater, fs, [...call, written]);
    },
  });
  syncBuiltinESMExports();
  process.once("exit", () => writeFileSync(path.join(directory, `${process.pid}.json`), JSON.stringify(steps)));
}
