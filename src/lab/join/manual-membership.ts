// Simulates the operator of a cluster without --initial-cluster-state=auto, who changes the membership by hand: with
// `member add` to grow the cluster, and with `member remove` before that to replace a member that has lost its data.
import type { MemberId, Prng } from "../../base/index.ts";
import type { MemberCommand } from "../../db/replica/index.ts";
import type { JoinJudge } from "./judge.ts";
import type { JoinMachine, MachineContext } from "./machine.ts";

/** The parts of JoinStage that the operator uses. */
interface Stage extends Pick<MachineContext, "timeline" | "plan" | "machines"> {
  readonly nowMs: number;
  readonly judge: JoinJudge;
  readonly addedByHand: Set<MemberId>;
  leaderOf(): JoinMachine | undefined;
  runOperatorCommand(command: MemberCommand, target: JoinMachine): void;
}

export class ManualMembership {
  readonly #stage: Stage;
  readonly #random: Prng;
  /** The ID that is being added for each machine. A repeated command has the same ID, so it cannot add two members. */
  readonly #newIds = new Map<JoinMachine, MemberId>();

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#random = stage.timeline.random("manual membership");
  }

  /** Sends the next command that adds a new host, if one is waiting. Call this periodically. */
  grow(): void {
    const { machines, plan, nowMs } = this.#stage;
    const hosts = plan.sizes.findLast(({ atMs }) => atMs <= nowMs)?.hosts;
    const next = machines.slice(0, hosts).find(({ hasBeenMember }) => !hasBeenMember);
    if (next?.state === "existing") this.#add(next);
  }

  /** Takes the next step in replacing a member whose directory is empty again. Call this periodically. */
  replaceLostMember(): void {
    const { machines, judge } = this.#stage;
    const lost = machines.find(
      ({ hasBeenMember, directory }) => hasBeenMember && directory.identity === undefined && !directory.isForeign,
    );
    if (lost === undefined) return;
    if (lost.state === "new") {
      lost.state = "existing";
      return lost.reboot("new flags", this.#random);
    }
    const id = this.#listedIdOf(lost);
    if (id === undefined || !judge.hasEverRun(id)) return this.#add(lost);
    judge.manuallyRemoved.add(id);
    this.#stage.runOperatorCommand({ type: "member-remove", id, by: "cluster" }, lost);
  }

  #add(machine: JoinMachine): void {
    if (this.#listedIdOf(machine) !== undefined) return;
    const earlier = this.#newIds.get(machine);
    const id = earlier === undefined || this.#stage.judge.hasEverRun(earlier) ? randomMemberId(this.#random) : earlier;
    this.#newIds.set(machine, id);
    this.#stage.addedByHand.add(id);
    const { peerUrls } = machine;
    this.#stage.runOperatorCommand({ type: "member-add", id, peerUrls, isLearner: false, by: "cluster" }, machine);
  }

  #listedIdOf(machine: JoinMachine): MemberId | undefined {
    return machine.entryAt(this.#stage.leaderOf())?.id;
  }
}

export function randomMemberId(random: Prng): MemberId {
  return (BigInt(random.uint32()) << 32n) | BigInt(random.uint32());
}
