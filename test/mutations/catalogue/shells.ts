// Injected bugs in the code that hosts the Raft core: storage, the state machine and client sessions.
import type { PlantedBug } from "../planted-bug.ts";

const MACHINE = "src/lab/simulator/machine/machine.ts";
const PIPELINE = "src/lab/simulator/core/ready-pipeline.ts";
const LOG = "src/lab/simulator/core/core-log.ts";
const WAL = "src/db/wal/wal.ts";
const RECOVERY = "src/db/wal/recovery.ts";
const STORE = "src/lab/simulator/core/key-value-store.ts";

export const shellBugs: readonly PlantedBug[] = [
  {
    name: "promises-sent-before-sync",
    number: 2,
    does: "all messages are sent immediately, without waiting for the disk sync",
    patches: [
      {
        file: PIPELINE,
        find: "    for (const message of ready.messages) this.#world.sent(this.#replica, message);\n",
        replace:
          "    for (const message of [...ready.messages, ...ready.messagesAfterPersist]) this.#world.sent(this.#replica, message);\n",
      },
      {
        file: PIPELINE,
        find: "    for (const message of ready.messagesAfterPersist) this.#world.sent(this.#replica, message);\n",
        replace: "",
      },
    ],
    kind: "D",
    ceiling: 200,
  },
  {
    name: "vote-saved-after-term",
    number: 3,
    does: "a vote is persisted one write later than its term",
    patches: [
      { file: LOG, find: "  #nonce = 0;\n", replace: '  #nonce = 0;\n  #late: Batch["hardState"];\n' },
      {
        file: LOG,
        find: "    this.#begin(this.#wal?.append([batch]));\n",
        replace:
          "    const late = this.#late;\n    const now = batch.hardState;\n    this.#late = now ?? late;\n    const hardState = now === undefined ? late : { ...now, votedFor: late?.currentTerm === now.currentTerm ? now.votedFor : undefined };\n    this.#begin(this.#wal?.append([{ ...batch, hardState }]));\n",
      },
    ],
    kind: "D",
    ceiling: 1000,
  },
  {
    name: "wiped-node-rejoins",
    number: 32,
    does: "a node that lost its disk comes back under its old id, and votes",
    patches: [
      { file: MACHINE, find: "    this.retired = true;\n", replace: "" },
      {
        file: MACHINE,
        find: "    this.loseDisk();\n",
        replace:
          "    this.loseDisk();\n    this.durable.log = nothingSynced(this.membership).log;\n    this.durable.writing = [];\n    this.previous = undefined;\n",
      },
    ],
    kind: "S",
    ceiling: 300,
  },
  {
    name: "read-before-applied",
    number: 39,
    does: "a read is served at once, though its index is not applied yet",
    patches: [
      {
        file: "src/raft/raft-node.ts",
        find: "const isServable = (read: ReadState) => read.readIndex <= stateMachine.handedToApply;",
        replace: "const isServable = (read: ReadState) => read.readIndex > 0;",
      },
    ],
    kind: "S",
    ceiling: 100,
  },
  {
    name: "sessions-not-in-snapshot",
    number: 49,
    does: "a snapshot omits the client sessions, so a retry is applied twice",
    patches: [{ file: STORE, find: 'sessions.sort().join("\\n")', replace: '""' }],
    kind: "S",
    ceiling: 300,
  },
  {
    name: "no-sessions",
    number: 50,
    does: "a retry is applied like a new operation",
    patches: [
      {
        file: STORE,
        find: '    if (session !== undefined && seq <= session.seq) return seq === session.seq ? session.result : "old";\n',
        replace: "",
      },
    ],
    kind: "S",
    ceiling: 50,
  },
  {
    name: "torn-tail-kept",
    number: 62,
    does: "recovery keeps the torn tail of the log, and appends after it",
    patches: [
      {
        file: RECOVERY,
        find: "{ bytes: lastBytes, end: end.at, segmentBytes });",
        replace:
          "{ bytes: lastBytes, end: (end = { ...end, at: end.at + 512 * Math.ceil(tornBytes / 512) }).at, segmentBytes });",
      },
      {
        file: RECOVERY,
        find: "  const { segments, end, tornBytes, lastBytes } = yield*",
        replace: "  let { segments, end, tornBytes, lastBytes } = yield*",
      },
    ],
    kind: "D",
    ceiling: 200,
  },
  {
    name: "sync-error-ignored",
    number: 64,
    does: "a node keeps running after a failed sync",
    patches: [
      {
        file: LOG,
        find: "      this.#disk.failAppend();\n      return false;\n",
        replace: "      this.#disk.failAppend();\n",
      },
    ],
    kind: "D",
    ceiling: 200,
  },
  {
    name: "directory-not-synced",
    number: 65,
    does: "a new segment is renamed without a directory sync",
    patches: [
      {
        file: WAL,
        find: '    { type: "rename", from, to },\n    { type: "sync-directory" },\n',
        replace: '    { type: "rename", from, to },\n',
      },
    ],
    kind: "D",
    ceiling: 300,
  },
  {
    name: "tail-lost-in-compaction",
    number: 122,
    does: "compaction removes the segment that holds the entries after the snapshot",
    patches: [
      {
        file: WAL,
        find: "const obsoleteCount = this.prunableCount;",
        replace:
          "const obsoleteCount = Math.min(this.segments.length - 1, this.segmentAfter(this.durable.compactedIndex) + 1);",
      },
    ],
    kind: "D",
    ceiling: 300,
  },
  {
    name: "hard-state-lost-in-compaction",
    number: 123,
    does: "a new segment begins without the vote",
    patches: [
      {
        file: WAL,
        find: "beginSegment([...previous.items, ...items], header);",
        replace:
          'beginSegment([...previous.items.map((item) => (item.type === "hard state" ? { ...item, hardState: { ...item.hardState, votedFor: undefined } } : item)), ...items], header);',
      },
    ],
    kind: "D",
    ceiling: 1000,
  },
  {
    name: "replaced-log-not-synced",
    number: 124,
    does: "a new segment is renamed before its content is durable",
    patches: [
      {
        file: WAL,
        find: '    { type: "sync", name: from },\n    { type: "rename", from, to },\n',
        replace: '    { type: "rename", from, to },\n',
      },
    ],
    kind: "D",
    ceiling: 300,
  },
];
