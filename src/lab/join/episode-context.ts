// The context and helper functions shared by the scripted scenarios in last-episode.ts.
import type { MemberId, Prng } from "../../base/index.ts";
import { type MemberIdentity, readIdentity } from "../../server/start/index.ts";
import { DATA_LAYOUT } from "../engine/index.ts";
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

export interface EpisodeContext {
  readonly stage: JoinStage;
  readonly random: Prng;
  /** At least one machine, but fewer than half of all machines. */
  readonly minority: readonly [JoinMachine, ...JoinMachine[]];
  readonly majority: readonly JoinMachine[];
}

/** Reads the machine's current identity file. */
export function identityOn({ directory }: JoinMachine): MemberIdentity | undefined {
  return readIdentity(DATA_LAYOUT.identity, directory.files);
}

/** Returns the machine's member ID, or 0 if it has no identity. */
export function idOn(machine: JoinMachine): MemberId {
  return identityOn(machine)?.memberId ?? 0n;
}

/** Randomly picks either the minority or all machines as fault targets. */
export function pickVictims({ stage, random, minority }: EpisodeContext): readonly JoinMachine[] {
  return recordVictimCoverage(stage, random.chance(0.5) ? minority : random.shuffle(stage.machines));
}

export function recordVictimCoverage<Machines extends readonly JoinMachine[]>(
  { counts }: JoinStage,
  victims: Machines,
): Machines {
  if (victims.length > 1) counts["episodes that hit several members"] = 1;
  return victims;
}

export function throwViolation(rule: JoinRule, detail: string): never {
  throw new RuleBroken("ghost", rule, detail);
}
