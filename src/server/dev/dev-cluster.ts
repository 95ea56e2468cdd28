// The running cluster of `keelson dev`: three supervised members, and the leader that they report.
import type { MemberEvent } from "../process/parent.ts";
import { type ClusterPlan, type PlannedMember, requireFreePorts, savePlan, serveFlags } from "./cluster-plan.ts";
import { ensureCertificates } from "./dev-certificates.ts";
import { SupervisedMember } from "./supervised-member.ts";

export interface DevClusterListener {
  /** `how` is "was killed by SIGKILL", for example. */
  restarting(name: string, how: string): void;
  readyAgain(name: string): void;
  /** Not called for the first leader. */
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

export class DevCluster {
  readonly #listener: DevClusterListener;
  readonly #members: readonly SupervisedMember[];
  readonly #ready = Promise.withResolvers<"ready">();
  readonly #failed = Promise.withResolvers<"failed">();
  /** The names of the members that have never been ready. */
  readonly #starting: Set<string>;
  readonly #namesById = new Map<string, string>();
  #leader: { readonly member: string; readonly term: number } | undefined;

  /** Starts the members. `extraFlags` are flags of `keelson serve` for all of them. */
  constructor(plan: ClusterPlan, extraFlags: readonly string[], listener: DevClusterListener) {
    this.#listener = listener;
    this.#starting = new Set(plan.members.map(({ name }) => name));
    this.#members = plan.members.map(
      (member) =>
        new SupervisedMember([...serveFlags(plan, member), ...extraFlags], {
          event: (event) => this.#handle(member.name, event),
          restarting: (how) => listener.restarting(member.name, how),
          gaveUp: (stderr) => {
            listener.gaveUp(member, stderr);
            this.#failed.resolve("failed");
          },
        }),
    );
  }

  /** Resolves when every member has been ready once. */
  get ready(): Promise<"ready"> {
    return this.#ready.promise;
  }

  /** Resolves when a member cannot start. */
  get failed(): Promise<"failed"> {
    return this.#failed.promise;
  }

  get leaderName(): string | undefined {
    return this.#namesById.get(this.#leader?.member ?? "");
  }

  get pids(): readonly (number | undefined)[] {
    return this.#members.map(({ pid }) => pid);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.stop()));
  }

  #handle(name: string, event: MemberEvent): void {
    if (event.type === "started") this.#namesById.set(event.member, name);
    else if (event.type === "leader") this.#setLeader(event);
    else if (this.#starting.delete(name) && this.#starting.size === 0) this.#ready.resolve("ready");
    else if (this.#starting.size === 0) this.#listener.readyAgain(name);
  }

  #setLeader({ member, term }: { readonly member: string; readonly term: number }): void {
    if (member === "0" || term < (this.#leader?.term ?? 0)) return;
    const before = this.#leader;
    this.#leader = { member, term };
    if (before !== undefined && before.member !== member && this.#namesById.size === this.#members.length)
      this.#listener.leaderChanged(term);
  }
}
