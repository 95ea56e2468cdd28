import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { identityText } from "./identity-file.ts";
import { dataLayout } from "./layout.ts";
import {
  beginQuarantine,
  deleteQuarantined,
  expiredQuarantined,
  listQuarantined,
  type QuarantineCause,
  quarantinedBytes,
} from "./quarantine.ts";

const IDENTITY = { clusterId: 7n, memberId: 1n, firstMembers: [], foundMembers: [], logCreated: true, removed: true };

function directoryWithCopies() {
  const dataDir = temporaryDirectory();
  const layout = dataLayout({ dataDir, walDir: undefined });
  const add = (
    label: string,
    { cause, marks, seconds = 0 }: { cause?: QuarantineCause; marks?: object; seconds?: number },
  ) => {
    const directory = `${layout.member}.${label}`;
    if (cause === undefined) mkdirSync(directory);
    else beginQuarantine(layout, { directory, cause }, NODE_FILES);
    writeFileSync(path.join(directory, "identity.json"), identityText({ ...IDENTITY, ...marks }));
    utimesSync(path.join(directory, "identity.json"), seconds, seconds);
  };
  const keep = async (max: number) => {
    const expired = expiredQuarantined(listQuarantined(layout, NODE_FILES), max);
    await deleteQuarantined(layout, expired, { files: NODE_FILES, onDeleted: () => undefined });
    return readdirSync(dataDir)
      .filter((name) => name.startsWith("member."))
      .map((name) => name.replace("member.", ""))
      .sort();
  };
  return { layout, add, keep };
}

test("quarantined directories expire in creation order, except diverged ones and the newest corrupt one", async () => {
  const { add, keep } = directoryWithCopies();
  const causes = ["forked", "damaged", "damaged", "moved", "removed", "moved"] as const;
  for (const [at, cause] of causes.entries())
    add(`${cause === "forked" ? cause : "removed"}-${at}`, { cause, seconds: 100 - at });
  assert.deepEqual(await keep(2), ["forked-0", "removed-2", "removed-4", "removed-5"]);
  assert.deepEqual(await keep(0), ["forked-0", "removed-2"]);
});

test("a directory quarantined by an earlier release counts as corrupt unless it is marked as moved", async () => {
  const { add, keep } = directoryWithCopies();
  add("removed-c", { seconds: 1 });
  add("removed-b", { seconds: 2 });
  add("removed-a", { seconds: 3, marks: { moveId: 5n } });
  assert.deepEqual(await keep(0), ["removed-b"]);
  add("damaged", { cause: "damaged" });
  assert.deepEqual(await keep(0), ["damaged"]);
});

test("quarantine cleanup keeps incomplete and unrelated directories, and finishes an interrupted deletion", async () => {
  const { layout, add, keep } = directoryWithCopies();
  for (const label of ["mine", "deleting"]) add(label, { cause: "moved" });
  mkdirSync(`${layout.member}.removed-1`);
  writeFileSync(`${layout.member}.removed-1/store`, randomBytes(1 << 16));
  assert.deepEqual(await keep(0), ["mine", "removed-1"]);
  assert.ok((await quarantinedBytes(layout, NODE_FILES)) > 0);
});
