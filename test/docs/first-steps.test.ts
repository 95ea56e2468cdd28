// The README's first steps: `npm start`, a put and a get, and Ctrl-C.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { freePortPairs } from "../support/cluster/ports.ts";
import { KEELSON, ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

test("npm start runs a cluster that replicates a put to all members", async () => {
  const directory = temporaryDirectory();
  const ports = await freePortPairs(3);
  const words = ["start", "--", `--data-dir=${directory}`, `--ports=${ports.join(",")}`];
  // Use a separate process group, as a terminal would, so that Ctrl-C reaches both npm and the cluster.
  const npm = spawn("npm", words, { cwd: ROOT, detached: true, stdio: ["ignore", "pipe", "pipe"] });
  const closed = once(npm, "close");
  const ready = Promise.withResolvers<void>();
  let output = "";
  for (const stream of [npm.stdout, npm.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
      if (output.includes("ready, ")) ready.resolve();
    });
  try {
    await Promise.race([ready.promise, closed]);
    assert.match(output, /ready, /);
    assert.equal(keelson(ports[0], "put", "greeting", "hello"), "OK\n");
    for (const port of ports) assert.equal(keelson(port, "get", "greeting"), "greeting\nhello\n");
  } finally {
    if (npm.pid !== undefined && npm.exitCode === null) process.kill(-npm.pid, "SIGINT");
    await closed;
  }
});

function keelson(port: number | undefined, ...words: string[]): string {
  const flags = [`--endpoints=127.0.0.1:${port}`, "--dial-timeout=60s", "--command-timeout=60s"];
  return execFileSync(KEELSON, [...words, ...flags], { encoding: "utf8" });
}
