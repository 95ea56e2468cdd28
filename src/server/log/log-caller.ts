// The field `caller` of a log line: the source file that wrote it, as in etcd's log.
//
// In a bundle, a stack trace names only a chunk such as "chunk-5NQ2.mjs:8120". So scripts/bundle/main.mjs reduces the
// source maps to sources.json: for each chunk, the first line of each source. The full maps would add line numbers, but
// Node decodes a map as a whole, which is too slow for a member's first log line.
import { readFileSync } from "node:fs";

/** Maps each chunk's file name to the source files that it contains. */
type SourceIndex = Readonly<Record<string, readonly (readonly [firstLine: number, source: string])[]>>;

let ownIndex: SourceIndex | undefined;

/**
 * The file and line of a frame of a stack trace, such as "peers.ts:126". In a bundle it is the file alone: "peers.ts".
 */
export function callerAt(frame: string, index = readOwnIndex()): string {
  const [, file, line] = /([^/\\\s()]+):(\d+):\d+\)?$/.exec(frame) ?? [];
  if (file === undefined) return "unknown";
  return index[file]?.findLast(([firstLine]) => firstLine <= Number(line))?.[1] ?? `${file}:${line}`;
}

/** Empty when the program runs from its sources. */
function readOwnIndex(): SourceIndex {
  try {
    ownIndex ??= JSON.parse(readFileSync(new URL("sources.json", import.meta.url), "utf8")) as SourceIndex;
  } catch {
    ownIndex = {};
  }
  return ownIndex;
}
