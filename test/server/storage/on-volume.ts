// Runs test code in a process that has a small tmpfs volume.
import assert from "node:assert/strict";
import { runInNamespaces } from "../../support/namespaces.ts";
import { ROOT } from "../../support/repository.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const PRELUDE = `
import assert from "node:assert/strict";
import fs from "node:fs";
import { Client } from "./src/client/index.ts";
import { freeBytes, DiskEngine } from "./src/db/adapters/index.ts";
import { Cluster } from "./test/support/cluster/cluster.ts";
import { runKeelson } from "./test/support/run-program.ts";
const [dir, elsewhere] = process.argv.slice(1);
const MIB = 1024 * 1024;
const SHORTAGE = /needs \\d+ MiB, but only \\d+ MiB are free/;
const free = () => fs.rmSync(dir + "/other", { force: true });
const leave = (bytes) => { free(); fs.writeFileSync(dir + "/other", Buffer.alloc(freeBytes(dir) - bytes)) };
const files = () => fs.globSync("**/*", { cwd: dir }).sort();
const fill = async (client) => { for (let at = 0; at < 12; at++) await client.put("key" + at, "v".repeat(MIB)) };
`;

/** Runs a program whose `dir`, which also holds its temporary directories, is a volume of `mib` MiB. */
export function onVolume(mib: number, code: string): void {
  const script = `mount -t tmpfs -o size=${mib}m tmpfs "$1" && TMPDIR="$1" "$3" --input-type=module -e "$4" "$1" "$2"`;
  const args = [temporaryDirectory(), temporaryDirectory(), process.execPath, PRELUDE + code];
  const { status, stderr } = runInNamespaces(script, { args, cwd: ROOT });
  assert.equal(status, 0, stderr);
}
