// Names the place in the code that wrote a log line, as in etcd's log.
import { readFileSync } from "node:fs";

/** By the URL of a bundle: where the part of each source begins. */
const bundles = new Map<string, readonly Part[]>();

interface Part {
  readonly line: number;
  readonly source: string;
}

/**
 * The file and line of a location in a stack trace, such as "peers.ts:126". In a bundle it is the source alone: "peers.ts". A bundle's own name and
 * lines differ in each build.
 */
export function callerAt(location: string): string {
  const [, url = "", name = "unknown", line = ""] =
    /((?:file:)?[^\s()]*?([^/\\\s()]+)):(\d+):\d+\)?$/.exec(location) ?? [];
  if (!url.startsWith("file:") || name.endsWith(".ts")) return line === "" ? name : `${name}:${line}`;
  const parts = bundles.get(url) ?? partsOf(url);
  bundles.set(url, parts);
  return parts.findLast((part) => part.line < Number(line))?.source ?? `${name}:${line}`;
}

/** The bundler puts the path of each source above its part. */
function partsOf(url: string): readonly Part[] {
  try {
    const lines = readFileSync(new URL(url), "utf8").split("\n");
    return lines.flatMap((text, index) => {
      const source = text.startsWith("// src/") ? /([^/]+\.ts)$/.exec(text)?.[1] : undefined;
      return source === undefined ? [] : [{ line: index + 1, source }];
    });
  } catch {
    return []; // a newer version may have replaced the file
  }
}
