// A store that exceeds the 2 GiB that SQLite maps into memory. The test needs about 5 GiB of disk space.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { test } from "node:test";
import { MIB } from "../../support/private-volume.ts";
import { CheckedMember } from "./checked-member.ts";

test("a store above 2 GiB keeps its data and its hash after a crash and a defragmentation", {
  timeout: 1_200_000,
}, async (context) => {
  await using member = await CheckedMember.start({ flags: [`--quota-backend-bytes=${4096 * MIB}`] });
  const step = async <Result>(name: string, action: () => Promise<Result>): Promise<Result> => {
    const startMs = performance.now();
    const result = await action();
    const fileMib = Math.round(statSync(member.databaseFile).size / MIB);
    context.diagnostic(`${name}: ${Math.round(performance.now() - startMs)} ms, file of ${fileMib} MiB`);
    assert.ok(fileMib > 2048);
    return result;
  };
  const hash = () => step("hash", async () => (await member.client.maintenance.hashKv()).hash);

  await step("write", () => member.write(2300 * MIB, { valueBytes: 100_000 }));
  await step("read", () => member.assertNothingLost());
  const expectedHash = await hash();
  await step("restart", () => member.restart());
  assert.equal(await hash(), expectedHash);
  await step("defragment", () => member.client.maintenance.defragment());
  assert.equal(await hash(), expectedHash);
  await step("read", () => member.assertNothingLost());
});
