// Injects wall clock faults. Member clocks are skewed from the start, and jump while the member is running or down.
//
// A member measures its downtime with its wall clock. As documented, a jump during downtime therefore shifts key
// deadlines, as does a jump that the member had not yet persisted when it went down. No other jump may have any effect.
import type { Prng } from "../../../base/index.ts";
import { randomDuration } from "../../engine/index.ts";
import type { RunStage } from "../stage.ts";

/** Jumps range from less than a short TTL to far more. Even several jumps add up to less than LONG_TTL_SECONDS. */
const JUMP_MS = { from: 200, to: 100_000 };
/** A running member persists a clock jump within this time. */
const PERSIST_MS = 600;

/** Starts the jumps, which happen during the faults. */
export function skewClocks(stage: RunStage): void {
  const { run, plan } = stage;
  const random = run.random("clocks");
  for (const [at, member] of run.members.entries()) {
    const times = random.chance(0.7) ? [0] : [];
    if (random.chance(0.4)) times.push(random.integer({ from: 0, to: plan.faultsMs - PERSIST_MS }));
    for (const inMs of times) {
      const jumpMs = randomJumpMs(random);
      stage.start(`the jump of clock ${at + 1} in ${inMs} ms`, () => jump(stage, member, { inMs, jumpMs }));
    }
  }
}

function randomJumpMs(random: Prng): number {
  return randomDuration(random, JUMP_MS) * random.pick([1, -1]);
}

async function jump(
  { run, evidence, counts }: RunStage,
  member: string,
  { inMs, jumpMs }: { readonly inMs: number; readonly jumpMs: number },
): Promise<void> {
  await run.sleep(inMs);
  const machine = run.processes.find(({ name }) => name === member);
  if (machine === undefined || !run.members.includes(member)) return;
  const { incarnation } = machine;
  const runningMember = run.cluster.member(member).running;
  const jumpedAt = run.nowMs;
  run.faults.shiftClock(machine, jumpMs);
  counts["jumps of a member's clock"]++;
  await run.sleep(PERSIST_MS);
  if (runningMember !== undefined && !incarnation.isDead && incarnation.runningSinceMs <= jumpedAt) return;
  evidence.clockErrorMs[jumpMs > 0 ? "ahead" : "behind"] += Math.abs(jumpMs);
  counts["jumps that a member had no time to note"]++;
}
