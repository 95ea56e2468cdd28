// Holds back client calls after a restart, until the member has replayed its own log.
//
// Problem: the store on disk lags the log by up to a second. Entry 5 writes a secret, and entry 9 turns authentication
// on. The member applies both, and crashes while its store has only entry 5. After the restart it would serve the
// secret to every caller until it reaches entry 9 again.
//
// So calls wait until the member has applied its log up to the saved commit index. This needs no other member.
//
// A member saves the commit index before it applies an authentication change (ready-pipeline.ts). Even so, the log may
// contain such a change beyond the saved commit index, and a client may have seen it acknowledged: by the leader, or by
// this member while it ran release 0.2.0. Only in that case do calls also wait for a leader, which either commits the
// entry or truncates it. A member that starts on a full disk connects to no peers, so it cannot learn the outcome.
import type { Clock } from "../../base/index.ts";
import { isAuthEntry, type ReplicaView } from "../replica/index.ts";
import { sleep } from "./sleep.ts";

const POLL_MS = 2;

type Indexes = Pick<ReplicaView, "commitIndex" | "appliedIndex" | "lastIndex" | "entryAt">;

interface ReplayOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly isStopped: () => boolean;
}

export class LogReplay {
  /** Resolves when the replay is done, when `timeoutMs` has passed, or when the member stops. */
  readonly awaited: Promise<void>;
  private readonly replica: Indexes;
  /** The index that must be applied. It is lowered if a leader truncates the log below it. */
  private target: number;

  /** Must be called before `replica` receives its first message. */
  constructor(replica: Indexes, options: ReplayOptions) {
    this.replica = replica;
    this.target = lastUncommittedAuthIndex(replica) ?? replica.commitIndex;
    this.awaited = this.wait(options);
  }

  get isDone(): boolean {
    const wasTargetTruncated = this.replica.lastIndex < this.target;
    if (wasTargetTruncated) this.target = this.replica.lastIndex;
    return this.replica.appliedIndex >= this.target;
  }

  private async wait({ clock, timeoutMs, isStopped }: ReplayOptions): Promise<void> {
    const deadline = clock.now() + timeoutMs;
    while (!this.isDone && !isStopped() && clock.now() < deadline) await sleep(clock, POLL_MS);
  }
}

function lastUncommittedAuthIndex(replica: Indexes): number | undefined {
  for (let index = replica.lastIndex; index > replica.commitIndex; index--) {
    const entry = replica.entryAt(index);
    if (entry !== undefined && isAuthEntry(entry)) return index;
  }
  return undefined;
}
