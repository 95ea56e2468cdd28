// Injected bugs in command semantics. All members make the same error, so only the reference model can detect them.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const commandBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "range-end-deleted",
      number: 244,
      does: "a range deletion includes the key at the end of its range",
      kind: "S",
      ceiling: 200,
    },
    ["db/mvcc/write-txn.ts", "visit({ from: next, to }, chunk", 'visit({ from: next, to: to?.concat("\\0") }, chunk'],
  ),
  memberBug(
    {
      name: "kept-lease-dropped",
      number: 245,
      does: "a put that should keep its key's lease detaches the key",
      kind: "S",
      ceiling: 200,
    },
    ["db/mvcc/write-txn.ts", "ignoreLease && previous !== undefined ? previous.lease : id", "request.lease ?? 0n"],
  ),
  memberBug(
    {
      name: "lease-survives-put",
      number: 246,
      does: "a put without a lease leaves its key attached to the old one",
      kind: "S",
      ceiling: 200,
    },
    [
      "db/mvcc/write-txn.ts",
      "ignoreLease && previous !== undefined ? previous.lease : id",
      "request.lease || lessor.leaseOf(key)",
    ],
  ),
  memberBug(
    {
      name: "txn-reads-the-present",
      number: 247,
      does: "a range in a transaction ignores its revision",
      kind: "S",
      ceiling: 200,
    },
    ["db/mvcc/txn.ts", "executeRange(state, op.request,", "executeRange(state, { ...op.request, revision: 0 },"],
  ),
  memberBug(
    {
      name: "txn-refused-at-compaction",
      number: 248,
      does: "a transaction may not read the revision of the last compaction",
      kind: "S",
      ceiling: 500,
    },
    ["db/mvcc/txn.ts", "return asked < compactRevision ?", "return asked <= compactRevision ?"],
  ),
  memberBug(
    {
      name: "revocation-answers-old-revision",
      number: 249,
      does: "the response to a revocation has the revision before its deletions",
      kind: "S",
      ceiling: 200,
    },
    [
      "db/mvcc/store.ts",
      '{ type: "lease-revoke", revision: txn.revision }',
      '{ type: "lease-revoke", revision: this.state.revision }',
    ],
  ),
];
