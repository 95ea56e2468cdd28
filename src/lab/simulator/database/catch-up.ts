// Checks that a follower which needs a snapshot catches up while writes continue. The other liveness checks let the
// cluster become idle, and an idle cluster hides a leader that sends one snapshot after another.
import { encodeText } from "../../../base/index.ts";
import { limitsOf } from "../../../db/replica/index.ts";
import type { RaftNode } from "../../../raft/index.ts";
import type { Environment } from "../machine/machine.ts";
import { electionMs } from "../settings.ts";
import type { QuiescingWorld } from "../system.ts";
import { RuleBroken } from "../violation.ts";
import type { SimulatedMember } from "./member.ts";

const KEY = encodeText("catch-up");
/** An upper bound for the log entry of one write. */
const PUT_BYTES_MAX = 200;
/** The time between writes, in election timeouts. With the smallest limits, a follower replicates twice as fast. */
const WRITE_INTERVAL = 0.2;
/** Each of the two phases, falling behind and catching up, may last for this many writes. */
const WRITES_MAX = 1000;

/**
 * Stops a follower until the leader has compacted the entries that it needs, and restarts it with a slow disk. The
 * cluster must be healthy and idle. Throws RuleBroken.
 */
export function checkCatchUp(
  world: QuiescingWorld,
  members: readonly SimulatedMember[],
  { settings, coverage }: Environment,
): void {
  const leader = members.find((member) => member === world.leader);
  const node = leader?.running?.node;
  if (leader === undefined || node === undefined) return;
  const follower = members.findLast((member) => member !== leader && !member.retired && canSpare(node, member.id));
  const { snapshotCount, keepEntries, logBytesMax } = limitsOf(leader);
  // The size limit may legitimately cause a second snapshot.
  if (follower === undefined || logBytesMax < WRITES_MAX * PUT_BYTES_MAX) return;

  const { term, lastIndex } = node;
  const isDeposed = () => world.leader !== leader || leader.running?.node.term !== term;
  const intervalMs = WRITE_INTERVAL * electionMs(settings);
  let puts = 0;
  const writeUntil = (done: () => boolean): boolean => {
    for (let writes = 0; writes < WRITES_MAX && !isDeposed(); writes++) {
      const request = { key: KEY, value: encodeText(`catch-up ${++puts}`) };
      leader.turn(({ replica }) => replica.propose({ type: "put", request }, leader.clock));
      if (world.run(intervalMs, done)) return true;
    }
    return false;
  };

  follower.staysFaulty = true;
  follower.crash("any time", { downMs: 0, damage: undefined, processOnly: true });
  const needsSnapshot = writeUntil(() => node.firstIndex > lastIndex + 1);
  world.restoreAll();
  if (!needsSnapshot) return;

  // The transfer lasts long enough for the next compaction to become due.
  follower.stall(["flush"], (snapshotCount + keepEntries) * intervalMs);
  const stores = new Set([follower.running?.storeBaseIndex]);
  const snapshotsInstalled = () => stores.size - 1;
  const hasEnded = writeUntil(() => {
    stores.add(follower.running?.storeBaseIndex);
    return snapshotsInstalled() > 1 || (follower.running?.node.lastApplied ?? 0) >= node.commitIndex;
  });
  // A new leader may already have compacted the entries.
  if (isDeposed()) return;
  if (!hasEnded || snapshotsInstalled() > 1) {
    const detail = `${follower.id} has installed ${snapshotsInstalled()} snapshots, and its log ends at ${follower.running?.node.lastIndex} of ${node.lastIndex}`;
    throw new RuleBroken("liveness", "a member catches up under writes", detail);
  }
  coverage.increment("catch-up under writes");
}

function canSpare({ membership: { voters, learners } }: RaftNode, id: string): boolean {
  return learners.includes(id) || (voters.includes(id) && voters.length >= 3);
}
