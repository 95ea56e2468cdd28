// The child process of lmdb-kill.e2e.test.ts. It commits to an engine as fast as possible until it is killed, and
// prints the number of the latest durable commit.
import { DiskEngine } from "../../../src/db/adapters/index.ts";
import { LMDB } from "../../../src/db/adapters/lmdb/lmdb-format.ts";
import type { Write } from "../../../src/db/mvcc/index.ts";

const [directory = ""] = process.argv.slice(2);
const engine = new DiskEngine(directory, {
  newFormat: LMDB,
  onFailure: (error) => {
    throw error;
  },
});

/** The number of the last commit that survived the previous run. */
const last = Number(Buffer.from(engine.get("meta", Buffer.from("last")) ?? "0").toString());

function writesOf(commit: number): Write[] {
  const value = Buffer.from(`${commit}`);
  const rows = Array.from({ length: 1 + ((commit * 7) % 50) }, (_, row): Write => {
    return {
      table: "key",
      key: Buffer.from(`${String(commit).padStart(8, "0")}-${row}`),
      value: Buffer.alloc(300, commit),
    };
  });
  return [
    ...rows,
    { table: "lease", key: Buffer.from("last"), value },
    { table: "meta", key: Buffer.from("last"), value },
  ];
}

let told = 0;
for (let commit = last + 1; ; commit++) {
  engine.commit(writesOf(commit));
  if (commit % 40 === 0) void engine.defragment();
  if (commit % 3 === 0) await new Promise(setImmediate);
  if (engine.flushedCommits > told) {
    told = engine.flushedCommits;
    process.stdout.write(`${last + told}\n`);
  }
  if (engine.commits - engine.flushedCommits > 20) await engine.flushed();
}
