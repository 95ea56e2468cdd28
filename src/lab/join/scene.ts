// The cast of a last episode, and what all such episodes ask about a machine.
import type { MemberId, Prng } from "../../base/index.ts";
import { type MemberIdentity, readIdentity } from "../../server/start/index.ts";
import { DATA_LAYOUT } from "../engine/index.ts";
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

export interface Scene {
  readonly stage: JoinStage;
  readonly random: Prng;
  /** One machine or more. The others are a majority. */
  readonly minority: readonly [JoinMachine, ...JoinMachine[]];
  readonly majority: readonly JoinMachine[];
}

/** As it is on the machine's disk now. */
export function identityOn({ directory }: JoinMachine): MemberIdentity | undefined {
  return readIdentity(DATA_LAYOUT.identity, directory.files);
}

/** 0 if the machine has no identity. */
export function idOn(machine: JoinMachine): MemberId {
  return identityOn(machine)?.memberId ?? 0n;
}

/** The minority, or all machines. */
export function drawVictims({ stage, random, minority }: Scene): readonly JoinMachine[] {
  return noteVictims(stage, random.chance(0.5) ? minority : random.shuffle(stage.machines));
}

export function noteVictims<Machines extends readonly JoinMachine[]>(
  { counts }: JoinStage,
  victims: Machines,
): Machines {
  if (victims.length > 1) counts["episodes that hit several members"] = 1;
  return victims;
}

export function broken(rule: JoinRule, detail: string): never {
  throw new RuleBroken("ghost", rule, detail);
}
