// Tests errors from a real member. The cases that need a fake member are in ../calls/.
import assert from "node:assert/strict";
import { test } from "node:test";
import { op, RpcError } from "../../../src/client/index.ts";
import { Testbed, type Transport } from "./testbed.ts";

export function errorTests(transport: Transport): void {
  test("a rejected call's error has etcd's code and message, and names the call", async () => {
    await using testbed = await Testbed.start(transport);
    await assert.rejects(testbed.client().put("k", "v", { lease: 5n }), {
      name: "RpcError",
      code: "not-found",
      message: "etcdserver: requested lease not found",
      call: 'Put "k"',
    });
  });

  test("a write whose response is lost is indeterminate, and is applied once", async (t) => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    testbed.loseNextWriteResponse(t);
    await assert.rejects(client.put("k", "v"), { name: "IndeterminateError", code: "unavailable" });
    assert.equal((await client.getKey("k"))?.version, 1);
  });

  test("a write that reaches no member fails definitively", async () => {
    await using testbed = await Testbed.start(transport);
    testbed.cluster.at(0).crash();
    const write = testbed.client({ dialTimeoutMs: 100 }).put("k", "v");
    await assert.rejects(write, { name: "RpcError", code: "unavailable", message: /^no endpoint can be reached; / });
  });

  test("every method rejects without sending a request if its signal is already aborted", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const { cluster, maintenance } = client;
    const signal = AbortSignal.abort(new RpcError("cancelled", "cancelled"));
    const calls: Readonly<Record<string, () => Promise<unknown>>> = {
      put: () => client.put("k", "v", { signal }),
      get: () => client.get("k", { signal }),
      getKey: () => client.getKey("k", { signal }),
      delete: () => client.delete("k", { signal }),
      update: () => client.update("k", () => "v", { signal }),
      transaction: () => client.transaction((tx) => tx.get("k"), { signal }),
      txn: () => client.txn().do(op.put("k", "v")).commit({ signal }),
      compact: () => client.compact(1, { signal }),
      watch: () => client.watch("k", { signal }).ready(),
      lease: () => client.lease(60, { signal }),
      grantLease: () => client.grantLease(60, { signal }),
      revokeLease: () => client.revokeLease(1n, { signal }),
      leaseTime: () => client.leaseTime(1n, { signal }),
      leases: () => client.leases({ signal }),
      lock: () => client.lock("name", { signal }),
      tryLock: () => client.tryLock("name", { signal }),
      lockHolder: () => client.lockHolder("name", { signal }),
      campaign: () => client.campaign("name", "v", { signal }),
      leader: () => client.leader("name", { signal }),
      "cluster.members": () => cluster.members({ signal }),
      "cluster.add": () => cluster.add(["http://127.0.0.1:1"], { signal }),
      "cluster.remove": () => cluster.remove(1n, { signal }),
      "cluster.update": () => cluster.update(1n, ["http://127.0.0.1:1"], { signal }),
      "cluster.promote": () => cluster.promote(1n, { signal }),
      "maintenance.status": () => maintenance.status({ signal }),
      "maintenance.hashKv": () => maintenance.hashKv(0, { signal }),
      "maintenance.defragment": () => maintenance.defragment({ signal }),
      "maintenance.moveLeader": () => maintenance.moveLeader(1n, { signal }),
      "maintenance.snapshot": () => maintenance.snapshot({ signal }).next(),
    };
    for (const [name, call] of Object.entries(calls)) await assert.rejects(call(), { code: "cancelled" }, name);
    assert.equal((await client.get("k")).header.revision, 1);
  });
}
