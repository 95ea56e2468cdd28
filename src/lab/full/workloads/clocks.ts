// The wall clocks of members: they differ from the start, and jump while their member runs or is down.
//
// A member measures its downtime by its wall clock. So a jump while it is down moves the deadlines of keys, as the
// manual says, and so does one just before, which it hasn't yet written down. No other jump may have any effect.
import type { Prng } from "../../../base/index.ts";
import { drawDuration } from "../../engine/index.ts";
import type { RunStage } from "../stage.ts";

/** From less than a TTL to far more. Several of them don't add up to a long TTL. */
const JUMP_MS = { from: 200, to: 100_000 };
/** A member that keeps running has noted a jump on its disk after this time. */
const NOTED_MS = 600;

/** Starts the jumps, which happen during the faults. */
export function skewClocks(stage: RunStage): void {
  const { run, plan } = stage;
  const random = run.random("clocks");
  for (const [at, member] of run.members.entries()) {
    const times = random.chance(0.7) ? [0] : [];
    if (random.chance(0.4)) times.push(random.integer({ from: 0, to: plan.faultsMs - NOTED_MS }));
    for (const inMs of times) {
      const jumpMs = drawJump(random);
      stage.start(`the jump of clock ${at + 1} in ${inMs} ms`, () => jump(stage, member, { inMs, jumpMs }));
    }
  }
}

function drawJump(random: Prng): number {
  return drawDuration(random, JUMP_MS) * random.pick([1, -1]);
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
  const served = run.cluster.member(member).running;
  const jumpedAt = run.nowMs;
  run.faults.shiftClock(machine, jumpMs);
  counts["jumps of a member's clock"]++;
  await run.sleep(NOTED_MS);
  if (served !== undefined && !incarnation.isDead && incarnation.runningSinceMs <= jumpedAt) return;
  evidence.clockErrorMs[jumpMs > 0 ? "ahead" : "behind"] += Math.abs(jumpMs);
  counts["jumps that a member had no time to note"]++;
}
