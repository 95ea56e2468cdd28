// Reports snapshot transfers and Raft log compaction problems in the member's diagnostic log.
import { type Clock, RepeatFilter } from "../../base/index.ts";
import type { LogLimit, ReplicaObserver, SnapshotTransfer } from "../replica/index.ts";
import type { EventLog } from "./ports.ts";

const ACTIVITIES = { send: "sending a snapshot to a follower", receive: "receiving a snapshot from the leader" };

/** The name of each limit, and how to raise it. `catchUpOverrun` puts these in the middle of its warning. */
const LIMIT_ADVICE: Readonly<Record<LogLimit["kind"], string>> = {
  size: "the size limit of the log in memory; raise --max-log-bytes on every member",
  memory:
    "the memory for log entries; raise the memory limit and the heap size (NODE_OPTIONS=--max-old-space-size) of every member",
  disk: "the log's share of the free disk space; free up space on the volume of --data-dir, enlarge the volume (and that of --wal-dir, if it is separate)",
  store:
    "the size of the store, so the follower's link or disk is slower than the writes; give the follower a faster connection or disk",
};

const DOES_NOT_FIT =
  "cannot catch up: not enough free space for the leader's snapshot, which needs the size of the leader's store (see keelson endpoint status) plus 40 MiB; free up space or enlarge the volume";
const UNREADABLE =
  "a follower will need another snapshot, because the log entries that were retained for it are unreadable; check this member's disk";
const SKIPPED = "log compaction is postponed, because the disk has no space for a snapshot file; free up disk space";

/**
 * Returns an observer that logs snapshot events, and forwards all events to `observer`. That must be a plain object,
 * because its methods are copied with a spread.
 */
export function withSnapshotLog(
  observer: ReplicaObserver | undefined,
  { log, clock }: { readonly log: Pick<EventLog, "info" | "warn">; readonly clock: Pick<Clock, "now"> },
): ReplicaObserver {
  /**
   * The current transfer for each peer and direction. An aborted transfer stays here, so that retries are recognized.
   */
  const transfers = new Map<string, { readonly startedAt: number; readonly isLogged: boolean }>();
  const keyOf = ({ direction, peer }: SnapshotTransfer): string => `${direction} ${peer}`;
  const repeats = new RepeatFilter();
  return {
    ...observer,
    transferBegan(transfer) {
      observer?.transferBegan?.(transfer);
      const key = keyOf(transfer);
      // Rate-limit the messages about retries: a transfer that the follower rejects is retried several times per
      // second.
      const isFirstAttempt = !transfers.has(key);
      const isLogged = isFirstAttempt || repeats.admits(key, clock.now());
      transfers.set(key, { startedAt: clock.now(), isLogged });
      if (isLogged) log.info({ peer: transfer.peer }, `started ${ACTIVITIES[transfer.direction]}`);
    },
    transferEnded(transfer, outcome) {
      observer?.transferEnded?.(transfer, outcome);
      const key = keyOf(transfer);
      const { startedAt, isLogged } = transfers.get(key) ?? { startedAt: clock.now(), isLogged: true };
      if (outcome === "failure" && !isLogged) return;
      if (outcome === "success") transfers.delete(key);
      const ms = Math.round(clock.now() - startedAt);
      const verb = outcome === "success" ? "finished" : "aborted";
      log.info({ peer: transfer.peer, ms }, `${verb} ${ACTIVITIES[transfer.direction]}`);
    },
    catchUpOverrun(peer, limit) {
      observer?.catchUpOverrun?.(peer, limit);
      log.warn(
        { peer, limit: limit.kind, limitBytes: Math.floor(limit.bytes) },
        `a follower will need another snapshot, because the writes during its catch-up exceeded ${LIMIT_ADVICE[limit.kind]}, or reduce the write rate`,
      );
    },
    logUnreadable(damage) {
      observer?.logUnreadable?.(damage);
      log.warn({ damage }, UNREADABLE);
    },
    snapshotDoesNotFit(space) {
      observer?.snapshotDoesNotFit?.(space);
      if (repeats.admits(DOES_NOT_FIT, clock.now())) log.warn(space, DOES_NOT_FIT);
    },
    skippedSnapshot() {
      observer?.skippedSnapshot?.();
      if (repeats.admits(SKIPPED, clock.now())) log.warn(SKIPPED);
    },
  };
}
