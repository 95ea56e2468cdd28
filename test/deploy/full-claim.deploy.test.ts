// The chart's backup command on a file system that is full.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { KEELSON } from "../support/repository.ts";
import { runKeelson, runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { skipWithoutImage } from "./image.ts";

test("snapshot save --make-room deletes the oldest snapshots, but none if that would not free enough space", {
  skip: skipWithoutImage(),
}, async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  await using client = new Client({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
  const env = {
    KEELSON_ENDPOINTS: `${cluster.endpoints}`,
    ETCDCTL_DIAL_TIMEOUT: "60s",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
  };
  const grow = (key: string) => client.put(key, "v".repeat(500_000));
  const earlier = path.join(temporaryDirectory(), "earlier.db");
  await grow("a");
  await runKeelson(["snapshot", "save", earlier], { env });

  /**
   * Saves a snapshot to a disk that holds three older ones and has free space for half of another. Resolves with the
   * year in each remaining file's name.
   */
  const saveOnFullDisk = async () => {
    const script = `
      mount -t tmpfs -o size=${Math.round(3.5 * statSync(earlier).size)} tmpfs "$1"
      for year in 2001 2002 2003; do cp "$2" "$1/snapshot-$year"0101T000000Z.db; done
      "$0" snapshot save "$1" --keep=28 --make-room >&2 || true
      ls "$1"`;
    const words = ["--mount", "sh", "-ec", script, KEELSON, temporaryDirectory(), earlier];
    const { stdout, stderr } = await runProgram("unshare", words, { env });
    return {
      years: stdout
        .trim()
        .split("\n")
        .map((name) => /^snapshot-(200\d)/.exec(name)?.[1] ?? "new"),
      stderr,
    };
  };

  const saved = await saveOnFullDisk();
  assert.deepEqual(saved.years, ["2002", "2003", "new"], saved.stderr);
  assert.match(saved.stderr, /has no space .* fewer than --keep remain/);

  for (const key of ["b", "c", "d"]) await grow(key);
  const failed = await saveOnFullDisk();
  assert.deepEqual(failed.years, ["2001", "2002", "2003"], failed.stderr);
  assert.match(failed.stderr, /even without the older ones.*ENOSPC/s);
});
