// The replay of a member's own log after a crash.
//
// Problem: the store on disk lags the log by up to a second. Entry 5 writes a secret, and entry 9 turns authentication on. The member applies
// both, and crashes while its store has only entry 5. After the restart it would serve the secret to every caller until it reaches entry 9 again.
//
// So calls wait until the member has applied every entry that its log knows to be committed. That needs no other member.
import { setTimeout as delay } from "node:timers/promises";
import { monotonicMs } from "../../db/adapters/index.ts";
import type { Replica } from "../../db/replica/index.ts";

const POLL_MS = 2;

type Indexes = Pick<Replica, "commitIndex" | "appliedIndex">;

export class LogReplay {
  /** Resolves when it is done, or when calls have waited for `timeoutMs`. */
  readonly awaited: Promise<void>;
  private readonly replica: Indexes;
  private readonly recoveredCommitIndex: number;

  /** `replica` has received no message yet. */
  constructor(replica: Indexes, { timeoutMs }: { readonly timeoutMs: number }) {
    this.replica = replica;
    this.recoveredCommitIndex = replica.commitIndex;
    this.awaited = this.wait(monotonicMs() + timeoutMs);
  }

  get isDone(): boolean {
    return this.replica.appliedIndex >= this.recoveredCommitIndex;
  }

  private async wait(deadlineMs: number): Promise<void> {
    while (!this.isDone && monotonicMs() < deadlineMs) await delay(POLL_MS, undefined, { ref: false });
  }
}
