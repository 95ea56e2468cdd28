import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { memberInMemory } from "../../../../../test/support/memory-host.ts";
import { wholeReplica } from "../../../../../test/support/whole-replica.ts";
import { RangeRequestSchema, TxnRequestSchema } from "../../../../protocol/etcd/proto/index.ts";
import { systemClock } from "../../../adapters/index.ts";
import { type AuthChange, AuthState } from "../../../auth/index.ts";
import { MemoryEngine, Store } from "../../../mvcc/index.ts";
import { createApiHost } from "../../host.ts";
import { apiOptions } from "../../options.ts";
import type { Call } from "../../service.ts";
import { kvService } from "./kv-service.ts";

const EVERY_KEY = { key: Buffer.from("a"), rangeEnd: Buffer.from("b") };
const CHANGES: readonly AuthChange[] = [
  { type: "user-add", user: "root", passwordHash: undefined },
  { type: "user-grant", user: "root", role: "root" },
  { type: "user-add", user: "ann", passwordHash: undefined },
  { type: "role-add", role: "app" },
  { type: "role-grant", role: "app", permission: { type: "read", ...EVERY_KEY } },
  { type: "user-grant", user: "ann", role: "app" },
  { type: "enable", tokenKey: Buffer.from("a key") },
];

/** Creates a store that is large enough for a read to span several event loop iterations. */
function storeAfter(changes: readonly AuthChange[]): { readonly store: Store; readonly auth: AuthState } {
  const store = new Store(new MemoryEngine());
  const auth = new AuthState(store);
  for (const change of changes) assert.deepEqual(auth.apply({ type: "auth", change, by: "cluster" }), { type: "auth" });
  for (let at = 0; at < 2000; at++)
    store.apply({ type: "put", request: { key: Buffer.from(`a${at}`), value: Buffer.from("") } });
  return { store, auth };
}

test("a read that is restarted by a snapshot install is authorized against the new permissions", async (t) => {
  const range = create(RangeRequestSchema, { ...EVERY_KEY, serializable: true });
  const txn = create(TxnRequestSchema, { success: [{ request: { case: "requestRange", value: range } }] });
  for (const [name, request] of [["Range", range] as const, ["Txn", txn] as const]) {
    const before = storeAfter(CHANGES);
    const hosted = await memberInMemory();
    hosted.crash(); // its replica must not use the stores that this test replaces
    const { member } = hosted;
    wholeReplica(member).watchable.replaceStore(before.store);
    t.mock.getter(member, "auth", () => before.auth);
    const method = kvService(member, { ...apiOptions(), host: createApiHost(systemClock) }).find(
      (one) => one.name === name,
    );
    assert.ok(method?.kind === "unary");
    const principal = { name: "ann", since: before.auth.user("ann")?.since ?? 0 };
    const call: Call = { requestBytes: 0, principal, metadata: () => undefined, onCancel: () => undefined };
    const answer = method.handle(request, call);
    const revoked = storeAfter([...CHANGES, { type: "user-revoke", user: "ann", role: "app" }]);
    wholeReplica(member).watchable.replaceStore(revoked.store);
    t.mock.getter(member, "auth", () => revoked.auth);
    await assert.rejects(async () => answer, /permission denied/, name);
  }
});
