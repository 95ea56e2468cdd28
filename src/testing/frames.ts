// Finds the application's source locations in stack traces. It parses the stack's text, because test runners apply
// their source maps to that text.
import path from "node:path";
import { fileURLToPath } from "node:url";

/** The folder of the sources, or of the bundled library. */
const KEELSON_FOLDER = path.dirname(path.dirname(fileURLToPath(import.meta.url))) + path.sep;
/** Enough to get past the frames of Node and of a library. */
const FRAMES_MAX = 100;

/** The lines of the current stack, from the caller of `top` on. */
export function framesBelow(top: (...args: never[]) => unknown, countMax = FRAMES_MAX): string[] {
  const { stackTraceLimit } = Error;
  const trace: { stack?: string } = {};
  Error.stackTraceLimit = countMax;
  Error.captureStackTrace(trace, top);
  Error.stackTraceLimit = stackTraceLimit;
  return String(trace.stack).split("\n").slice(1);
}

/** "file:///app/worker.ts:18:5" */
export function locationOf(frame: string): string {
  return frame.replace(frame.endsWith(")") ? /^.*? \(|\)$/g : /^\s*at (async )?/, "");
}

/** Returns the path of a frame's file, or undefined if the frame has no file or belongs to Node.js. */
export function fileOf(frame: string): string | undefined {
  const file = /^(.+):\d+:\d+$/.exec(locationOf(frame))?.[1];
  if (file === undefined || file.startsWith("node:")) return undefined;
  return file.startsWith("file://") ? fileURLToPath(file) : file;
}

export function isKeelsonFile(file: string): boolean {
  return file.startsWith(KEELSON_FOLDER) && !file.endsWith(".test.ts");
}

/** The name of the installed package that a file belongs to. */
export function packageOf(file: string): string | undefined {
  return /.*node_modules[\\/]((@[^\\/]+[\\/])?[^\\/]+)/.exec(file)?.[1];
}

/** Whether a frame has a file, and is neither Node's nor Keelson's. */
export function isApplicationFrame(frame: string): boolean {
  const file = fileOf(frame);
  return file !== undefined && !isKeelsonFile(file);
}

/** The innermost frame of the program's own code, or else of a library. */
export function findCallerFrame(frames: readonly string[]): string | undefined {
  return (
    frames.find((frame) => !frame.includes("node_modules") && isApplicationFrame(frame)) ??
    frames.find(isApplicationFrame)
  );
}

/** The line of `findCallerFrame`, relative to the working directory: "src/worker.ts:18". */
export function findCallSite(frames: readonly string[]): string | undefined {
  const frame = findCallerFrame(frames) ?? "";
  const file = fileOf(frame);
  return file && `${path.relative("", file)}:${/(\d+):\d+\)?$/.exec(frame)?.[1]}`;
}
