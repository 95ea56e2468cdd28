import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaContext } from "../context.ts";
import type { LeaseRequest } from "../peer-message.ts";
import type { LeaderLeases } from "./leader-leases.ts";
import { LeaseRequests } from "./lease-requests.ts";

test("lease requests that time out while no leader is known are resent once, unless they were abandoned", () => {
  const node: { leader: string | undefined; term: number } = { leader: "1", term: 1 };
  const messages: { requests: LeaseRequest[] }[] = [];
  const context = { self: { node: "2" }, node, outbox: { messages }, retryMs: 100 };
  const requests = new LeaseRequests(context as unknown as ReplicaContext, {} as LeaderLeases);
  const kept = requests.enqueue("keep-alive", 7n);
  const abandoned = requests.enqueue("keep-alive", 8n) ?? assert.fail();
  requests.askLeader(0);

  node.leader = undefined;
  for (const now of [100, 200, 300]) {
    requests.tick(now);
    requests.askLeader(now);
  }
  requests.abandon(abandoned);
  node.leader = "1";
  requests.askLeader(400);

  const sent = messages.map((message) => message.requests.map(({ id }) => id));
  assert.deepEqual(sent, [[kept, abandoned], [kept]]);
});
