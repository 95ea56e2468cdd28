// The workload of a run with automatic compaction. One client writes while members restart, pause and hand over their
// leadership, and every compaction is recorded. The other workloads cannot run meanwhile, because their checkers need
// the whole history, which a compaction could remove before it is recorded.
import type { RunStage } from "../stage.ts";
import { transferLeadership } from "./operator.ts";

const KEY = "retained";
const POLL_MS = 10;
/** The length of the fault phase, in retention periods. */
const PERIODS = 3;

/** Writes, and records when each write began, until the fault phase ends. */
export async function writeHistory(stage: RunStage, retentionMs: number): Promise<void> {
  const { run, evidence } = stage;
  const random = run.random("retention/writes");
  await using client = stage.connect(undefined, { members: stage.initialMembers, requestTimeoutMs: 2000 });
  while (stage.phase === "faults") {
    const invokedAt = run.nowMs;
    const written = await stage.tryCall(client.put(KEY, `${invokedAt}`));
    if (written !== undefined)
      evidence.retainedWrites.push({ revision: written.header.revision, retainedUntil: invokedAt + retentionMs });
    // After a long pause, the members' samples of their revisions are far apart.
    await run.sleep(random.float() * (random.chance(0.03) ? retentionMs : retentionMs / 20));
  }
}

/** Records when each compaction first appears on any member. Never resolves. */
export async function recordCompactions({ run, evidence, counts }: RunStage): Promise<void> {
  for (; ; await run.sleep(POLL_MS)) {
    for (const member of run.members) {
      const revision = run.cluster.member(member).running?.watchable.store.compactRevision ?? 0;
      if (revision <= (evidence.autoCompactions.at(-1)?.revision ?? 0)) continue;
      evidence.autoCompactions.push({ revision, seenAt: run.nowMs });
      counts["automatic compactions"]++;
    }
  }
}

/**
 * Changes the member that decides on compactions, and restarts members, which must count their downtime correctly.
 * Resolves when all faults have ended.
 */
export async function disturbCompaction(stage: RunStage, retentionMs: number): Promise<void> {
  const { run } = stage;
  const random = run.random("retention/faults");
  for (const endsAt = run.nowMs + PERIODS * retentionMs; run.nowMs < endsAt;) {
    await run.sleep(random.float() * retentionMs);
    if (random.chance(0.3)) {
      await stage.tryCall(transferLeadership(stage, random));
      continue;
    }
    const kind = random.pick(["crash", "crash", "pause"] as const);
    const ms = random.integer({ from: 1, to: random.pick([100, retentionMs]) });
    for (const target of random.chance(0.4) ? run.members : [run.leader ?? random.pick(run.members)])
      run.inflict({ kind, target, ms });
    await run.sleep(ms);
  }
}
