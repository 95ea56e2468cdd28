import assert from "node:assert/strict";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { NODE_RUNTIME } from "../../db/adapters/peers/index.ts";
import { loadConfig } from "../config/server-config.ts";
import { dataLayout, type MemberIdentity, readIdentity } from "../identity/index.ts";
import { movedData } from "./last-settings.ts";

test("a moved member reports the same random id after a restart, so it finds the epoch that has counted it", () => {
  const { config } = loadConfig([`--data-dir=${temporaryDirectory()}`], {});
  const moveIdOf = (identity: MemberIdentity): bigint => {
    const data = { identity, recorded: () => ({ members: [] }) } as unknown as Parameters<typeof movedData>[1];
    return movedData(config, data, { files: NODE_FILES, runtime: NODE_RUNTIME }).moved.mover.moveId;
  };
  const ids = { clusterId: 7n, memberId: 1n };
  const first = moveIdOf({ ...ids, firstMembers: [], foundMembers: [], logCreated: true, removed: false });
  assert.equal(moveIdOf(readIdentity(dataLayout(config).identity) ?? assert.fail("no identity is written")), first);
});
