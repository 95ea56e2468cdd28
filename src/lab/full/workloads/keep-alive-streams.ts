// Renews several leases on one stream, as etcd's clients do. A member responds to every renewal, in order, even if the
// lease does not exist.
import { Lease } from "../../../protocol/etcd/proto/index.ts";
import type { Actor } from "./actor.ts";
import { useStreamOnce } from "./raw-stream.ts";

/** Short, so that a lease may expire between two renewals. */
const TTL_SECONDS = 2;
const MISSING_LEASE = 0x7e57n;

export async function renewOnStreamOnce(actor: Actor): Promise<void> {
  const { stage, client, random, name } = actor;
  if (stage.phase !== "faults" && !stage.awaitedResponses.has(name)) return;
  const lease = await stage.tryCall(client.grantLease(TTL_SECONDS));
  const ids = [MISSING_LEASE, ...(lease === undefined ? [] : [lease.id])];
  const pending: bigint[] = [];
  const renewal = (ID: bigint) => {
    pending.push(ID);
    return { ID };
  };
  await useStreamOnce(actor, Lease.method.leaseKeepAlive, {
    receive: ({ ID }) => stage.expectEqual("the lease in the response to a renewal", ID, pending.shift()),
    randomRequest: () => renewal(random.pick(ids)),
    requireResponses(stream) {
      for (const id of ids) stream.send(renewal(id));
      return stream.expect("the response to a renewal", () => pending.length === 0);
    },
  });
}
