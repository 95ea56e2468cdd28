import assert from "node:assert/strict";
import { chmodSync, copyFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { MIB, PrivateVolume, withoutVolumes } from "../../../test/support/private-volume.ts";
import { runProgram } from "../../../test/support/run-program.ts";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";

// Another user may be unable to read the checkout, for example in /root, so the program runs from copies.
const copies = temporaryDirectory();
const NODE = path.join(copies, "node");
const MODULE = path.join(copies, "free-space.mts");
copyFileSync(process.execPath, NODE);
copyFileSync(new URL("./free-space.ts", import.meta.url), MODULE);
for (const file of [copies, NODE, MODULE]) chmodSync(file, 0o755);

/** Prints the writable bytes, and then the bytes that really fit. */
const PROGRAM = `
  import { appendFileSync, statSync } from "node:fs";
  import { freeSpace } from ${JSON.stringify(MODULE)};
  const file = process.argv[1] + "/file";
  const writable = (await freeSpace(process.argv[1])).writableBytes;
  try {
    for (;;) appendFileSync(file, Buffer.alloc(65536));
  } catch {}
  console.log(JSON.stringify([writable, statSync(file).size]));`;

const USERS = { root: [], "root in a rootless container": ["setpriv", "--reuid=65534", "unshare", "--map-root-user"] };

for (const [user, prefix] of Object.entries(USERS))
  for (const reservedPercent of [0, 5])
    test(`${user} can fill the writable bytes of ext4 with ${reservedPercent}% reserved`, {
      skip: withoutVolumes,
    }, async () => {
      await using volume = await PrivateVolume.create(64, { reservedPercent });
      chmodSync(volume.hostPath(volume.directory), 0o777);
      const node = [NODE, "--input-type=module", "-e", PROGRAM, "."];
      const { stdout, stderr } = await runProgram("env", [
        ...volume.prefix,
        "env",
        "-C",
        volume.directory,
        ...prefix,
        ...node,
      ]);
      assert.equal(stderr, "");
      const [writable, written] = JSON.parse(stdout);
      const message = `${writable} bytes were writable, and ${written} fitted`;
      assert.ok(writable <= written + 65536, message); // the file's metadata needs some blocks
      assert.ok(writable > written - MIB, message);
    });
