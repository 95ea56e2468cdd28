// Injects faults into HTTP requests between peers. The faults hit the connection after the authentication challenge.
import type { Prng } from "../../base/index.ts";
import type { JoinRequest } from "../../db/join/index.ts";
import { ANNOUNCE_PATH, JOIN_PATH } from "../../server/start/index.ts";
import { httpHeadline, type Side, type VirtualSocket } from "../engine/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";

/** Each delay picks one of these maximum durations. */
const DELAY_MS_MAX = [50, 500, 3000, 6000];
/** The chance that a loss resets the connection. Otherwise, the client has to wait for its timeout. */
const RESET_CHANCE = 0.8;
/** Scales the plan's fault chance, which is applied separately to the request, the response and duplication. */
const CHANCE_FACTOR = 0.4;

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
      if (sender === "server" && to !== undefined) this.#stage.judge.checkResponse(to, bytes);
      const isJoin = request === `POST ${JOIN_PATH}`;
      if (sender === "client" && isJoin && from !== undefined) this.#stage.onStep(from, "asking to join");
      if (sender === "server" && request === `POST ${ANNOUNCE_PATH}` && to?.isJoining) counts["announcements heard"]++;
      if (this.#shouldInject(isJoin ? "join" : "other")) this.#inject(caller, sender);
    };
  }

  /**
   * May duplicate a join request. Authentication is bound to a connection, so the network cannot replay a request. The
   * Stranger process sends the duplicate instead.
   */
  duplicate(leader: JoinMachine, request: JoinRequest): void {
    const { counts, timeline, stranger } = this.#stage;
    if (!this.#shouldInject("join")) return;
    counts["requests duplicated"]++;
    timeline.queue.after(this.#randomDelayMs(), () => stranger.requestJoin(leader, request));
  }

  #inject(caller: VirtualSocket, sender: Side): void {
    const { counts, connectionFaults } = this.#stage;
    const fault = this.#random.pick(["lost", "late"] as const);
    const sending = sender === "client" ? caller : (caller.peer ?? caller);
    counts[`${sender === "client" ? "requests" : "answers"} ${fault}`]++;
    if (fault === "late") connectionFaults.stall(sending, this.#randomDelayMs());
    else if (this.#random.chance(RESET_CHANCE)) connectionFaults.reset(caller);
    else connectionFaults.silence(caller);
  }

  #shouldInject(kind: "join" | "other"): boolean {
    const { plan, nowMs } = this.#stage;
    return nowMs < plan.faultsMs && this.#random.chance(CHANCE_FACTOR * plan.requestFaultChances[kind]);
  }

  #randomDelayMs(): number {
    return this.#random.float() * this.#random.pick(DELAY_MS_MAX);
  }
}
