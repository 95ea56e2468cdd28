import assert from "node:assert/strict";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { NODE_RUNTIME } from "../../db/adapters/peers/index.ts";
import { loadConfig } from "../config/server-config.ts";
import { dataLayout, MemberRecord } from "../identity/index.ts";
import { beginMove } from "./moved.ts";

test("a member whose peer URLs have changed keeps its move ID across restarts", () => {
  const { config } = loadConfig([`--data-dir=${temporaryDirectory()}`], {});
  const file = dataLayout(config).identity;
  const ids = { clusterId: 7n, memberId: 1n };
  MemberRecord.create(file, { ...ids, firstMembers: [], foundMembers: [], logCreated: true, removed: false });
  const recorded = { members: [], voters: [], lastTerm: 1, lastIndex: 1, commitIndex: 1 };
  const moveIdAtAStart = () =>
    beginMove(config, MemberRecord.open(file) ?? assert.fail(), { recorded, runtime: NODE_RUNTIME }).mover.moveId;
  assert.equal(moveIdAtAStart(), moveIdAtAStart());
});
