// A process that stops the job of `keelson lock` if keelson dies, for example from SIGKILL. The job would otherwise
// keep running after its lock has expired.
//
// The argument is the job's marks. Each line of the input lists the job's current process IDs, and the input ends when
// keelson dies. If the job ends first, keelson kills this process.
import { createInterface } from "node:readline";
import { terminate } from "./job-processes.ts";

let pids: readonly number[] = [];
for await (const line of createInterface({ input: process.stdin })) pids = JSON.parse(line);

const marks = JSON.parse(process.argv[2] ?? "");
const options = { gracePeriodMs: 0, lockLost: AbortSignal.abort() };
for await (const _ of terminate(marks, ({ pid }) => pids.includes(pid), options));
