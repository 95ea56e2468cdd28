// Injected bugs in a complete database member: proposals and their outcomes, reads, applying entries, snapshot
// transfer, and tracking of the applied index.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

export const wholeMemberBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "member-reads-before-applied",
      number: 39,
      does: "a member serves a read before it has applied the read index",
      kind: "S",
      ceiling: 100,
    },
    [
      "db/replica/reads.ts",
      "const served = this.confirmed.filter(({ readIndex }) => readIndex <= appliedIndex);",
      "const served = [...this.confirmed];",
    ],
  ),
  memberBug(
    {
      name: "forwarded-batch-taken-twice",
      number: 60,
      does: "a leader appends a duplicated batch of forwarded proposals twice",
      kind: "S",
      ceiling: 200,
    },
    ["db/replica/writes/leader-log.ts", "    if (repeated && term === this.term) return;\n", ""],
  ),
  memberBug(
    {
      name: "given-to-a-leader-yet-withdrawn",
      number: 74,
      does: "a client is told that a write was withdrawn, although it was already sent to a leader",
      kind: "S",
      ceiling: 100,
    },
    ["db/replica/writes/proposals.ts", '    if (pending.term !== NOT_SENT) return "unknown";\n', ""],
  ),
  memberBug(
    {
      name: "proposed-again-to-new-leader",
      number: 200,
      does: "a member resends a proposal with an unknown outcome whenever the leader changes",
      kind: "S",
      ceiling: 200,
    },
    [
      "db/replica/writes/proposals.ts",
      "if (leader !== this.leader || term !== this.leaderTerm) this.isHeldBack = false;",
      "if (leader !== this.leader || term !== this.leaderTerm) { this.isHeldBack = false; this.termBegan(1e9); }",
    ],
  ),
  memberBug(
    {
      name: "acknowledged-before-durable",
      number: 203,
      does: "a member acknowledges entries that are not on its disk yet",
      kind: "D",
      ceiling: 100,
    },
    [
      "db/replica/ready-pipeline.ts",
      "if (work === undefined) this.markPersisted(released);",
      "this.markPersisted(released);",
    ],
  ),
  memberBug(
    {
      name: "log-forgets-what-engine-lacks",
      number: 206,
      does: "the log is compacted beyond the storage engine's durable index",
      kind: "D",
      ceiling: 200,
    },
    [
      "db/replica/snapshots/log-compactor.ts",
      "const compactable = Math.min(durableIndex, lastApplied);",
      "const compactable = lastApplied;",
    ],
  ),
  memberBug(
    {
      name: "found-taken-for-durable",
      number: 207,
      does: "the state that the storage engine contains at startup is assumed to be durable",
      kind: "D",
      ceiling: 300,
    },
    [
      "db/mvcc/store.ts",
      "return this._durableAppliedIndex;",
      "return this._durableAppliedIndex || this._appliedIndex;",
    ],
  ),
  memberBug(
    {
      name: "engine-of-ticket-dropped",
      number: 210,
      does: "a received store is discarded while the snapshot that refers to it is being persisted",
      kind: "D",
      ceiling: 200,
    },
    [
      "db/replica/snapshots/snapshot-receiver.ts",
      "    this.reserved.set(name, this.incoming);\n    this.incoming = undefined;\n",
      "    this.reserved.set(name, this.incoming);\n",
    ],
  ),
  memberBug(
    {
      name: "members-of-older-snapshot",
      number: 216,
      does: "a member uses the membership of its log's snapshot, although its store has a newer one",
      kind: "S",
      ceiling: 200,
    },
    ["db/replica/cluster/cluster-state.ts", "readMembership(store.getMeta(MEMBERSHIP)) ?? membership", "membership"],
  ),
  memberBug(
    {
      name: "proposals-of-earlier-life-claimed",
      number: 226,
      does: "a restarted member mistakes its previous process's log entries for its new proposals",
      kind: "S",
      ceiling: 300,
    },
    [
      "db/replica/commands/command-codec.ts",
      "for (let at = ORIGIN_FROM; at < ORIGIN_TO; at++)",
      "for (let at = ORIGIN_FROM; at < ORIGIN_TO - 4; at++)",
    ],
  ),
  memberBug(
    {
      name: "store-ahead-of-itself",
      number: 227,
      does: "a store records the commit index as its applied index",
      kind: "D",
      ceiling: 200,
    },
    ["db/replica/replica.ts", "maintenance.work(now, this.appliedIndex);", "maintenance.work(now, this.commitIndex);"],
  ),
  memberBug(
    {
      name: "read-joins-round-underway",
      number: 228,
      does: "a read joins a ReadIndex round that started before the read was requested",
      kind: "S",
      ceiling: 300,
    },
    ["db/replica/reads.ts", "this.open = this.open.slice(sent);", ""],
  ),
  memberBug(
    {
      name: "proposed-again-in-its-term",
      number: 239,
      does: "proposals sent to a term's leader are resent when that term's first entry is applied",
      kind: "S",
      ceiling: 100,
    },
    ["db/replica/writes/proposals.ts", "pending.term >= term) continue;", "pending.term > term) continue;"],
  ),
  memberBug(
    {
      name: "first-store-forgotten",
      number: 241,
      needsScenario: true,
      does: "a second store from the leader replaces the first one, whose snapshot is being persisted",
      kind: "S",
      ceiling: 5000,
    },
    [
      "db/replica/snapshots/snapshot-receiver.ts",
      "    this.reserved.set(name, this.incoming);\n",
      "    this.reserved.clear();\n    this.reserved.set(name, this.incoming);\n",
    ],
  ),
  memberBug(
    {
      name: "lease-denied-by-replaced-leader",
      number: 243,
      needsScenario: true,
      does: "a leader that was wrongly presumed dead reports a lease granted by its successor as not found",
      kind: "S",
      ceiling: 1000,
    },
    ["db/replica/leases/leader-leases.ts", "      if (askedAt > this.node.ledAt) return undefined;\n", ""],
  ),
];
