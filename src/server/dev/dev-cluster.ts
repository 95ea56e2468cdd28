// The running cluster of `keelson dev`: its supervised members, and the leader that they report.
import type { MemberEvent } from "../process/parent.ts";
import { type ClusterPlan, type PlannedMember, requireFreePorts, savePlan, serveFlags } from "./cluster-plan.ts";
import { ensureCertificates } from "./dev-certificates.ts";
import { SupervisedMember } from "./supervised-member.ts";

export interface DevClusterListener {
  /** `how` is "was killed by SIGKILL", for example. */
  restarting(name: string, how: string): void;
  readyAgain(name: string): void;
  /** The member was removed from the cluster, now or before this run, and is not restarted. */
  removed(name: string, remaining: number): void;
  /** Not called during startup. */
  leaderChanged(term: number): void;
  /** The member is not restarted. `stderr` is the end of its standard error. */
  gaveUp(member: PlannedMember, stderr: string): void;
}

/** Checks the ports, and creates the directory and its certificates. Throws ServerConfigError. */
export async function prepareCluster(plan: ClusterPlan): Promise<void> {
  await requireFreePorts(plan);
  savePlan(plan);
  const names = plan.members.map(({ name }) => name);
  if (plan.hasTls) await ensureCertificates(plan.directory, names);
}

/** A member that `keelson dev` runs. */
export interface RunningMember extends PlannedMember {
  readonly pid: number | undefined;
}

export class DevCluster {
  readonly #listener: DevClusterListener;
  readonly #supervised = new Map<PlannedMember, SupervisedMember>();
  readonly #ready = Promise.withResolvers<"ready">();
  readonly #failed = Promise.withResolvers<"failed">();
  /** The members that have not been removed from the cluster. */
  readonly #remaining: Set<PlannedMember>;
  /** The remaining members that have never been ready. */
  readonly #starting: Set<PlannedMember>;
  readonly #namesById = new Map<string, string>();
  #leader: { readonly member: string; readonly term: number } | undefined;

  /** Starts the members. `extraFlags` are flags of `keelson serve` for all of them. */
  constructor(plan: ClusterPlan, extraFlags: readonly string[], listener: DevClusterListener) {
    this.#listener = listener;
    this.#remaining = new Set(plan.members);
    this.#starting = new Set(plan.members);
    for (const member of plan.members) {
      const supervised = new SupervisedMember([...serveFlags(plan, member), ...extraFlags], {
        event: (event) => this.#handle(member, event),
        restarting: (how) => listener.restarting(member.name, how),
        gaveUp: (stderr) => {
          listener.gaveUp(member, stderr);
          this.#failed.resolve("failed");
        },
      });
      this.#supervised.set(member, supervised);
    }
  }

  /** Resolves when every member has been ready once, or has been removed. */
  get ready(): Promise<"ready"> {
    return this.#ready.promise;
  }

  /** Resolves when a member cannot start, or when all members have been removed. */
  get failed(): Promise<"failed"> {
    return this.#failed.promise;
  }

  /** The leader's name, or its ID if `keelson dev` does not run it. */
  get leaderName(): string | undefined {
    const id = this.#leader?.member;
    return id === undefined ? undefined : (this.#namesById.get(id) ?? id);
  }

  get members(): readonly RunningMember[] {
    return [...this.#remaining].map((member) => ({ ...member, pid: this.#supervised.get(member)?.pid }));
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#supervised.values()].map((member) => member.stop()));
  }

  #handle(member: PlannedMember, event: MemberEvent): void {
    if (event.type === "started") this.#namesById.set(event.member, member.name);
    else if (event.type === "leader") this.#setLeader(event);
    else if (event.type === "removed") this.#remove(member);
    else if (this.#starting.size === 0) this.#listener.readyAgain(member.name);
    else this.#endStartup(member);
  }

  #remove(member: PlannedMember): void {
    this.#remaining.delete(member);
    this.#listener.removed(member.name, this.#remaining.size);
    if (this.#remaining.size === 0) this.#failed.resolve("failed");
    else this.#endStartup(member);
  }

  #endStartup(member: PlannedMember): void {
    this.#starting.delete(member);
    if (this.#starting.size === 0) this.#ready.resolve("ready");
  }

  #setLeader({ member, term }: { readonly member: string; readonly term: number }): void {
    if (member === "0" || term < (this.#leader?.term ?? 0)) return;
    const before = this.#leader;
    this.#leader = { member, term };
    if (before !== undefined && before.member !== member && this.#starting.size === 0)
      this.#listener.leaderChanged(term);
  }
}
