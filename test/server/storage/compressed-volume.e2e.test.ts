// A backup on a real btrfs volume with compression.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import path from "node:path";
import { test } from "node:test";
import { MIB, withoutVolumes } from "../../support/private-volume.ts";
import { ROOT } from "../../support/repository.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { CheckedMember } from "./checked-member.ts";

const SCRIPT = `
  mkdir volume
  truncate -s 200M image
  mkfs.btrfs -q image
  mount -o loop,compress-force=zstd image volume
  fallocate -l $(($(df -B1 --output=avail volume | tail -n 1) - 20000000)) volume/filler
  sync -f volume
  "$0" snapshot save volume/backup.db --endpoints "$1"
  "$0" export 00 --snapshot volume/backup.db`;

test("a backup that fits only when it is compressed is saved", {
  skip: withoutVolumes || skipWithout("mkfs.btrfs"),
}, async () => {
  await using member = await CheckedMember.start();
  await member.write(30 * MIB);
  const command = ["--mount", "sh", "-ec", SCRIPT, path.join(ROOT, "bin/keelson"), member.process.clientUrl];
  const { status, stderr } = spawnSync("unshare", command, { cwd: temporaryDirectory(), encoding: "utf8" });
  assert.equal(status, 0, stderr);
});
