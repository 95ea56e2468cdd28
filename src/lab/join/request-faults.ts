// Injects faults into HTTP requests between peers. The faults hit the connection after the authentication challenge.
import type { Prng } from "../../base/index.ts";
import type { JoinRequest } from "../../db/join/index.ts";
import { ANNOUNCE_PATH, JOIN_PATH } from "../../server/start/index.ts";
import { httpHeadline, type Side, type VirtualSocket } from "../engine/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

/** Each delay picks one of these maximum durations. */
const LATE_MS_MAX = [50, 500, 3000, 6000];
/** The chance that a loss resets the connection. Otherwise, the client has to wait for its timeout. */
const RESET_CHANCE = 0.8;
/** Scales the plan's fault chance, which is applied separately to the request, the response and duplication. */
const SHARE = 0.4;

export class RequestFaults {
  readonly #stage: JoinStage;
  readonly #random: Prng;

  /** Faults are injected until the plan's `faultsMs`. */
  constructor(stage: JoinStage) {
    this.#stage = stage;
    this.#random = stage.timeline.random("requests");
  }

  /** Returns an observer for a connection's writes. The first write of each side is part of the challenge. */
  observe(caller: VirtualSocket): (sender: Side, bytes: Buffer) => void {
    const { machines, counts } = this.#stage;
    const machineNamed = (wanted: string) => machines.find(({ name }) => name === wanted);
    const [from, to] = [machineNamed(caller.incarnation.name), machineNamed(caller.remoteAddress)];
    const writes = { client: 0, server: 0 };
    let request: string | undefined;
    return (sender, bytes) => {
      request ??= httpHeadline(bytes);
      if (++writes[sender] !== 2) return;
      if (sender === "server" && to !== undefined) this.#stage.judge.answered(to, bytes);
      const isJoin = request === `POST ${JOIN_PATH}`;
      if (sender === "client" && isJoin && from !== undefined) this.#stage.passed(from, "asking to join");
      if (sender === "server" && request === `POST ${ANNOUNCE_PATH}` && to?.isNewcomer) counts["announcements heard"]++;
      if (this.#strikes(isJoin ? "join" : "other")) this.#inflict(caller, sender);
    };
  }

  /**
   * May duplicate a join request. Authentication is bound to a connection, so the network cannot replay a request. The
   * Stranger process sends the duplicate instead.
   */
  duplicate(leader: JoinMachine, request: JoinRequest): void {
    const { counts, timeline, stranger } = this.#stage;
    if (!this.#strikes("join")) return;
    counts["requests duplicated"]++;
    timeline.queue.after(this.#drawLateMs(), () => stranger.requestJoin(leader, request));
  }

  #inflict(caller: VirtualSocket, sender: Side): void {
    const { counts, connectionFaults } = this.#stage;
    const fate = this.#random.pick(["lost", "late"] as const);
    const sending = sender === "client" ? caller : (caller.peer ?? caller);
    counts[`${sender === "client" ? "requests" : "answers"} ${fate}`]++;
    if (fate === "late") connectionFaults.stall(sending, this.#drawLateMs());
    else if (this.#random.chance(RESET_CHANCE)) connectionFaults.reset(caller);
    else connectionFaults.silence(caller);
  }

  #strikes(kind: "join" | "other"): boolean {
    const { plan, nowMs } = this.#stage;
    return nowMs < plan.faultsMs && this.#random.chance(SHARE * plan.requestFaultChances[kind]);
  }

  #drawLateMs(): number {
    return this.#random.float() * this.#random.pick(LATE_MS_MAX);
  }
}
