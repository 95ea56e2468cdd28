// The replay of a member's own log after a crash.
//
// Problem: the store on disk lags the log by up to a second. Entry 5 writes a secret, and entry 9 turns authentication
// on. The member applies both, and crashes while its store has only entry 5. After the restart it would serve the
// secret to every caller until it reaches entry 9 again.
//
// So calls wait until the member has applied every entry that its log knows to be committed. That needs no other
// member.
//
// A member records the commit of a change of users before it applies it (ready-pipeline.ts). But its log may end with
// such a change whose outcome it doesn't know: the leader may have acknowledged it, or this member under release 0.2.0.
// Only then do calls also wait for a leader, which commits the entry or removes it.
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
  /** Resolves when it is done, when calls have waited for `timeoutMs`, or when the member stops. */
  readonly awaited: Promise<void>;
  private readonly replica: Indexes;
  /** The index that must be applied. It falls when a leader truncates the log. */
  private target: number;

  /** `replica` has received no message yet. */
  constructor(replica: Indexes, options: ReplayOptions) {
    this.replica = replica;
    this.target = lastUncommittedAuthIndex(replica) ?? replica.commitIndex;
    this.awaited = this.wait(options);
  }

  get isDone(): boolean {
    if (this.replica.lastIndex < this.target) this.target = this.replica.lastIndex;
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
