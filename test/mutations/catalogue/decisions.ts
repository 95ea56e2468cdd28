// Injected bugs in decisions that destroy something: revoking a lease, expiring a key, discarding log entries,
// compacting the history and giving up a data directory. Most of them harm a client only by coincidence, so the
// simulator checks the decision itself.
import type { PlantedBug } from "../planted-bug.ts";
import { memberBug } from "./member-bug.ts";

const LEASES = "db/replica/leases/leader-leases.ts";
const COMPACTOR = "db/replica/snapshots/log-compactor.ts";
const AUTO_COMPACTION = "src/db/member/duties/auto-compaction.ts";

export const decisionBugs: readonly PlantedBug[] = [
  memberBug(
    {
      name: "expired-leases-outlive-leadership",
      number: 265,
      seed: 980861378,
      does: "a leader keeps its list of expired leases when it steps down, and revokes them when it leads again",
      kind: "S",
      ceiling: 2000,
    },
    [LEASES, "    this.queue = [];\n    this.expired = [];\n", "    this.queue = [];\n"],
  ),
  memberBug(
    {
      name: "missing-lease-remembered-as-expired",
      number: 266,
      seed: 980861360,
      does: "after a CORRUPT alarm, the leader retries a client's revocation of a lease that did not exist",
      kind: "S",
      ceiling: 500,
    },
    [
      LEASES,
      "if (lease !== undefined && this.expiryOf(lease) === undefined)",
      "if (this.expiryOf(lease) === undefined)",
    ],
  ),
  memberBug(
    {
      name: "expiry-hits-regranted-lease",
      number: 267,
      seed: 6084,
      does: "the leader revokes an expired lease although unapplied entries revoke it and grant its ID again",
      kind: "S",
      ceiling: 2000,
    },
    [LEASES, "if (reused.has(id)) return; // after the sort, only reused ids follow", ""],
  ),
  memberBug(
    {
      name: "checkpoint-rounded-down",
      number: 268,
      seed: 980861354,
      does: "a checkpoint rounds the remaining time of a lease down",
      kind: "S",
      ceiling: 300,
    },
    [LEASES, "Math.max(1, Math.ceil((expiresAt - now) / 1000))", "Math.max(1, Math.floor((expiresAt - now) / 1000))"],
  ),
  memberBug(
    {
      name: "key-expiry-looks-ahead",
      number: 269,
      seed: 980861358,
      does: "the leader also expires the keys that are due within the next 5 ms",
      kind: "S",
      ceiling: 300,
    },
    ["db/replica/leases/key-expiry.ts", "const timeMs = clock.timeAt(now);", "const timeMs = clock.timeAt(now + 5);"],
    [
      "db/replica/writes/leader-log.ts",
      "this.clock.timeAt(now)",
      'this.clock.timeAt(command.type === "lease-expire" ? now + 5 : now)',
    ],
  ),
  memberBug(
    {
      name: "trimmed-wal-outruns-store",
      number: 270,
      seed: 5002,
      does: "on a nearly full disk, a member deletes WAL segments whose entries its store does not have on disk yet",
      kind: "D",
      ceiling: 500,
    },
    [
      COMPACTOR,
      "Math.min(durableIndex, this.node.lastApplied, this.halvingIndex(firstIndex))",
      "Math.min(this.node.lastApplied, this.halvingIndex(firstIndex))",
    ],
  ),
  memberBug(
    {
      name: "log-kept-for-fastest-follower",
      number: 271,
      seed: 6016,
      does: "a leader keeps only the entries that its fastest follower needs",
      kind: "L",
      ceiling: 300,
    },
    [
      COMPACTOR,
      "Math.min(...this.followers.poll().map(({ index }) => index))",
      "Math.min(...this.followers.poll().map(({ index }) => index).sort((a, b) => b - a).slice(0, 1))",
    ],
  ),
  {
    system: "full",
    name: "revision-times-saved-unconverted",
    number: 353,
    seed: 1011,
    does: "revision samples are saved with monotonic times, so after a restart they all look older than the retention",
    kind: "S",
    ceiling: 1000,
    patches: [
      {
        file: AUTO_COMPACTION,
        find: "note.write(shifted(samples, monotonicToWallMs));",
        replace: "note.write(samples);",
      },
    ],
  },
  {
    system: "full",
    name: "idle-history-never-compacted",
    number: 354,
    seed: 1011,
    does: "automatic compaction waits for a newer revision, so the history of an idle cluster stays",
    kind: "L",
    ceiling: 1000,
    patches: [
      {
        file: AUTO_COMPACTION,
        find: "if (oldest.revision > revision) return 0;",
        replace: "if (oldest.revision >= revision) return 0;",
      },
    ],
  },
  {
    system: "join",
    name: "alarm-counts-as-rollback",
    number: 560,
    does: "the leader tells a member with a CORRUPT alarm that its data was rolled back",
    kind: "D",
    ceiling: 500,
    patches: [
      {
        file: "src/db/join/repair.ts",
        find: "const lost = rolledBack.find(",
        replace: "const lost = [...rolledBack, ...namedByCorruptAlarms(health)].find(",
      },
    ],
  },
  {
    system: "join",
    name: "restart-counts-as-crash-loop",
    number: 561,
    does: "a member suspects its files at an ordinary restart, and has itself replaced",
    kind: "D",
    ceiling: 100,
    patches: [
      {
        file: "src/server/start/open-data.ts",
        find: "if (startupCrashCount(dataLayout(config), files) < CRASHES_MAX)",
        replace: "if (false)",
      },
    ],
  },
  {
    system: "join",
    name: "quarantine-before-admission",
    number: 563,
    does: "a member quarantines its data before the cluster has agreed to replace it",
    kind: "D",
    ceiling: 100,
    patches: [
      {
        file: "src/server/start/replacement.ts",
        find: "const obstacle = await this.#findObstacle();",
        replace: `const obstacle = await this.#findObstacle();
    const { files } = this.#ports;
    if (!obstacle) await moveToQuarantine(this.#layout, quarantinePath(this.#layout, "early", files), files);`,
      },
    ],
  },
];
