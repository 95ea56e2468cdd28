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
const VALUE_BYTES = 100;
/** An upper bound for the log entry of one write. */
const PUT_BYTES_MAX = 200;
/** If the log in memory holds fewer writes than this, the transfer lasts until it has overflowed. */
const SMALL_LOG_WRITES = 50;
/** The time between writes, in election timeouts. With the smallest limits, a follower replicates twice as fast. */
const WRITE_INTERVAL = 0.2;
/** After this many election timeouts, a leader knows that a follower is down, even if its clock is slow. */
const SILENCE_TIMEOUTS = 2;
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
  if (leader?.running === undefined) return;
  const { node } = leader.running;
  const { store } = leader.running.replica.watchable;
  const follower = members.findLast((member) => member !== leader && !member.retired && canSpare(node, member.id));
  const { snapshotCount, keepEntries, logBytesMax } = limitsOf(leader);
  if (follower === undefined) return;

  const { term, lastIndex } = node;
  const isDeposed = () => world.leader !== leader || leader.running?.node.term !== term;
  const intervalMs = WRITE_INTERVAL * electionMs(settings);
  let puts = 0;
  const writeUntil = (done: () => boolean): boolean => {
    for (let writes = 0; writes < WRITES_MAX && !isDeposed(); writes++) {
      const request = { key: KEY, value: encodeText(`catch-up ${++puts}`.padEnd(VALUE_BYTES)) };
      leader.turn(({ replica }) => replica.propose({ type: "put", request }, leader.clock));
      if (world.run(intervalMs, done)) return true;
    }
    return false;
  };

  follower.staysFaulty = true;
  follower.crash("any time", { downMs: 0, damage: undefined, processOnly: true });
  // A backlog that exceeds the size of the store legitimately causes a second snapshot, so the store must be large.
  const logWrites = Math.ceil(logBytesMax / VALUE_BYTES);
  const hasSmallLog = logWrites < SMALL_LOG_WRITES;
  const transferWrites = Math.max(snapshotCount + keepEntries, hasSmallLog ? logWrites : 0);
  const storeBytesMin = hasSmallLog ? transferWrites * PUT_BYTES_MAX : 0;
  // A small log overflows before the leader notices the crash. A transfer would then start at once, and the writes of
  // the whole outage would count towards the backlog.
  if (hasSmallLog) world.run(SILENCE_TIMEOUTS * electionMs(settings));
  const needsSnapshot = writeUntil(() => node.firstIndex > lastIndex + 1 && store.sizeBytes >= storeBytesMin);
  world.restoreAll();
  if (!needsSnapshot) return;

  // The transfer lasts long enough for the next compaction to become due.
  follower.stall(["flush"], transferWrites * intervalMs);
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
  if (hasSmallLog) coverage.increment("catch-up under writes with a small log");
}

function canSpare({ membership: { voters, learners } }: RaftNode, id: string): boolean {
  return learners.includes(id) || (voters.includes(id) && voters.length >= 3);
}
