// Tests failover in a three-member cluster when the connected member crashes or stops.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Testbed, type Transport } from "./testbed.ts";

export function failoverTests(transport: Transport): void {
  for (const fault of ["crash", "stop"] as const) {
    test(`calls, watches and locks fail over after a ${fault} of the connected member`, async () => {
      await using testbed = await Testbed.start(transport, { size: 3 });
      // A follower comes first: losing it needs no election.
      const client = testbed.client({ endpoints: testbed.route.options.endpoints.toReversed() });
      const watcher = client.watch("k");
      await watcher.ready();
      const lock = await client.lock("name");
      const waiting = client.lock("name");
      waiting.catch(() => undefined); // awaited below
      const { memberId } = (await client.put("k", "before")).header;

      await testbed.cluster.members.find(({ id }) => id === memberId)?.[fault]();

      assert.notEqual((await client.get("k")).header.memberId, memberId);
      await client.put("k", "after");
      const values: string[] = [];
      for await (const { events } of watcher) {
        if (values.push(...events.map(({ kv }) => kv.text)) >= 2) break;
      }
      assert.deepEqual(values, ["before", "after"]);
      assert.equal(lock.lost.aborted, false);
      await lock.release();
      assert.ok((await waiting).revision > lock.revision);
    });
  }
}
