// The replay of a member's own log after a crash.
//
// Problem: the store on disk lags the log by up to a second. Entry 5 writes a secret, and entry 9 turns authentication on. The member applies
// both, and crashes while its store has only entry 5. After the restart it would serve the secret to every caller until it reaches entry 9 again.
//
// So calls wait until the member has applied every entry that its log knows to be committed. That needs no other member.
import type { Clock } from "../../base/index.ts";
import type { Replica } from "../replica/index.ts";
import { sleep } from "./sleep.ts";

const POLL_MS = 2;

type Indexes = Pick<Replica, "commitIndex" | "appliedIndex">;

interface ReplayOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly isStopped: () => boolean;
}

export class LogReplay {
  /** Resolves when it is done, when calls have waited for `timeoutMs`, or when the member stops. */
  readonly awaited: Promise<void>;
  private readonly replica: Indexes;
  private readonly recoveredCommitIndex: number;

  /** `replica` has received no message yet. */
  constructor(replica: Indexes, options: ReplayOptions) {
    this.replica = replica;
    this.recoveredCommitIndex = replica.commitIndex;
    this.awaited = this.wait(options);
  }

  get isDone(): boolean {
    return this.replica.appliedIndex >= this.recoveredCommitIndex;
  }

  private async wait({ clock, timeoutMs, isStopped }: ReplayOptions): Promise<void> {
    const deadline = clock.now() + timeoutMs;
    while (!this.isDone && !isStopped() && clock.now() < deadline) await sleep(clock, POLL_MS);
  }
}
