// The calls that the web UI's charts count as reads and writes.

export interface CountedCall {
  readonly kind: "reads" | "writes";
  /** False for calls that block by design, whose duration does not reflect the cluster's latency. */
  readonly isTimed: boolean;
}

const READ: CountedCall = { kind: "reads", isTimed: true };
const WRITE: CountedCall = { kind: "writes", isTimed: true };
const WAITING_WRITE: CountedCall = { kind: "writes", isTimed: false };

/** All calls on keys, leases, locks and elections, by path, except the streams that stay open. */
export const COUNTED_CALLS: ReadonlyMap<string, CountedCall> = new Map([
  ["/etcdserverpb.KV/Range", READ],
  ["/etcdserverpb.KV/RangeStream", READ],
  ["/etcdserverpb.KV/Put", WRITE],
  ["/etcdserverpb.KV/DeleteRange", WRITE],
  ["/etcdserverpb.KV/Txn", WRITE],
  ["/etcdserverpb.KV/Compact", WAITING_WRITE],
  ["/keelsonpb.Counters/Increment", WRITE],
  ["/etcdserverpb.Lease/LeaseGrant", WRITE],
  ["/etcdserverpb.Lease/LeaseRevoke", WRITE],
  ["/etcdserverpb.Lease/LeaseTimeToLive", READ],
  ["/etcdserverpb.Lease/LeaseLeases", READ],
  ["/v3lockpb.Lock/Lock", WAITING_WRITE],
  ["/v3lockpb.Lock/Unlock", WRITE],
  ["/v3electionpb.Election/Campaign", WAITING_WRITE],
  ["/v3electionpb.Election/Proclaim", WRITE],
  ["/v3electionpb.Election/Leader", READ],
  ["/v3electionpb.Election/Resign", WRITE],
]);
