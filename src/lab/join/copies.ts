// Simulates accidental copies of machines, which have the cluster secret but a different address. They run the
// production startup code, which must prevent them from taking the original's place. Raft's invariants are not checked
// for copies.
import type { Prng } from "../../base/index.ts";
import type { FoundPlace } from "../../db/member/index.ts";
import {
  type Incarnation,
  PEER_SECRET,
  peerUrlOf,
  type VirtualConfig,
  VirtualFiles,
  VirtualProcess,
  VirtualServer,
} from "../engine/index.ts";
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import { diskTiming, type JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

interface Copy {
  readonly host: string;
  readonly original: JoinMachine;
  readonly files: VirtualFiles;
  readonly flags: Partial<VirtualConfig>;
}

export class Copies {
  readonly #stage: JoinStage;
  readonly #random: Prng;
  readonly #processes: VirtualProcess[] = [];
  #hosts = 0;

  constructor(stage: JoinStage, random: Prng) {
    this.#stage = stage;
    this.#random = random;
  }

  /** Starts a machine with an empty disk that advertises the original's peer URL. */
  copySettings(original: JoinMachine): true {
    return this.#start({ host: this.#newHost(), original, files: new VirtualFiles(), flags: {} });
  }

  /** Starts a machine with a copy of the original's disk. Its --initial-cluster may list the other members or not. */
  clone(original: JoinMachine): true {
    const host = this.#newHost();
    const own = { name: original.memberName, peerUrls: [peerUrlOf(host)] };
    const others = original.config().initialCluster.filter(({ name }) => name !== own.name);
    const initialCluster = this.#random.chance(0.7) ? [...others, own] : [own];
    const flags = { initialCluster, initialAdvertisePeerUrls: own.peerUrls };
    return this.#start({ host, original, files: original.directory.files.copy(), flags });
  }

  /** Starts a second cluster from copies of all disks, as for a staging environment. */
  cloneAll(): true {
    const copies = this.#stage.machines.map((original) => ({ host: this.#newHost(), original }));
    const initialCluster = copies.map(({ host, original }) => ({
      name: original.memberName,
      peerUrls: [peerUrlOf(host)],
    }));
    for (const { host, original } of copies) {
      const flags = { initialCluster, initialAdvertisePeerUrls: [peerUrlOf(host)] };
      this.#start({ host, original, files: original.directory.files.copy(), flags });
    }
    return true;
  }

  end(): void {
    for (const process of this.#processes.splice(0)) process.holdDown("deleted");
  }

  #newHost(): string {
    return `copy${++this.#hosts}`;
  }

  #start(copy: Copy): true {
    const config = { ...copy.original.config(), ...copy.flags };
    const epoch = copy.original.directory.identity?.epoch;
    const boot = (incarnation: Incarnation): void => this.#boot(incarnation, { ...copy, config, epoch });
    const process = new VirtualProcess(this.#stage.timeline, { name: copy.host, kind: "member", boot });
    this.#processes.push(process);
    this.#stage.uncheckedProcesses.push(process);
    return true;
  }

  #boot(
    incarnation: Incarnation,
    { host, original, files, flags, config, epoch }: Copy & { config: VirtualConfig; epoch: bigint | undefined },
  ): void {
    const { plan, peers, counts } = this.#stage;
    const reportViolation = (rule: JoinRule, detail: string): void =>
      incarnation.fail(new RuleBroken("ghost", rule, `${host}, a copy of ${original.name}, ${detail}`));
    // A clone may legitimately replace an unreachable member. The clone is then killed, and the operator removes its
    // ID.
    const decided = ({ how }: FoundPlace): void => {
      if (how === "admitted" && flags.initialAdvertisePeerUrls === undefined)
        reportViolation("a newcomer proves its address", "is admitted under the original's URL");
      counts["copies that found a place"]++;
      incarnation.kill();
    };
    const server = new VirtualServer(incarnation, {
      config,
      api: undefined,
      secret: PEER_SECRET,
      disk: files,
      pace: diskTiming(plan),
      peers,
      transportJudge: undefined,
      probe: {
        decided,
        instrument(member, { identity }) {
          if (identity.epoch === epoch)
            reportViolation("a moved directory leaves its epoch", "starts in the original's epoch");
          counts["copies that began an epoch"]++;
          return member;
        },
      },
    });
    server.run(() => incarnation.kill());
  }
}
