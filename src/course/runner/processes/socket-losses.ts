// The kernel's count of datagrams that were dropped because a socket's buffer was full (Linux only).
import { readFileSync } from "node:fs";

/** The number of datagrams that each local UDP port has lost so far; empty if the system doesn't report it. */
export function readSocketLosses(): ReadonlyMap<number, number> {
  let text: string;
  try {
    text = readFileSync("/proc/net/udp", "utf8");
  } catch {
    return new Map();
  }
  const rows = text.trimEnd().split("\n").slice(1);
  return new Map(
    rows.map((row) => {
      const columns = row.trim().split(/\s+/);
      const port = Number.parseInt(columns[1]?.split(":")[1] ?? "0", 16);
      return [port, Number(columns.at(-1))];
    }),
  );
}
