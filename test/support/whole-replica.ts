// Exposes the Replica behind a member's read-only view, for tests that modify a store without going through the log.
import assert from "node:assert/strict";
import { Replica, type ReplicaView } from "../../src/db/replica/index.ts";

export function wholeReplica(owner: { readonly replica: ReplicaView } | undefined): Replica {
  assert.ok(owner?.replica instanceof Replica, "the member is not running");
  return owner.replica;
}
