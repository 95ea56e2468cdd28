// The eight simulated clients, which choose replicas, retry requests and check the responses.
import { Prng } from "../../../base/index.ts";
import type { TraceEvent } from "../../../lab/trace/index.ts";
import { type AnswerDatagram, type CourseAddress, NO_LEADER, type RequestDatagram } from "../../protocol.ts";
import type { CourseConfig } from "../config/config.ts";
import { randomMid, type ScheduledRequest } from "../config/schedule.ts";
import type { CourseOperation } from "../result/result.ts";
import { AcknowledgedPuts } from "./acknowledged.ts";
import {
  type AttemptState,
  type ClientLink,
  responseViolation,
  STATE_AFTER,
  sendRequest,
  traceAnswer,
} from "./client-link.ts";
import type { Verdicts } from "./verdicts.ts";

/** The clients' dependencies. */
export interface ClientDependencies<Packet> extends ClientLink<Packet> {
  readonly config: CourseConfig;
  readonly seed: string;
  readonly verdicts: Verdicts;
  /** Receives violations. */
  readonly observe: ((event: TraceEvent) => void) | undefined;
}

/** A client operation, from its first attempt to its final response. */
interface Request {
  readonly index: number;
  readonly client: CourseAddress;
  readonly type: "get" | "put";
  readonly key: string;
  /** The value of a put, or the value that a completed get returned. */
  value: string | undefined;
  readonly invokedAt: number;
  /** When the first attempt left the runner. */
  firstSentAt: number;
  /** A separate random generator, so that this request's choices do not depend on other requests. */
  readonly random: Prng;
  attempts: number;
  completedAt: number | undefined;
  answeredBy: CourseAddress | undefined;
}

/** One attempt at a request. Its MID is kept until the run ends, to detect late and duplicate responses. */
interface Attempt {
  readonly request: Request;
  sentAt: number;
  state: AttemptState;
}

/** All clients of a run. */
export class Clients<Packet> {
  readonly acknowledged: AcknowledgedPuts;
  /** The gets that did not return the last acknowledged put. */
  readonly wrongGets: Pick<CourseOperation, "key" | "client">[] = [];
  readonly #deps: ClientDependencies<Packet>;
  readonly #requests: Request[] = [];
  readonly #attempts = new Map<string, Attempt>();
  /** The leader that each client knows. */
  readonly #cachedLeaders = new Map<CourseAddress, CourseAddress>();

  constructor(deps: ClientDependencies<Packet>) {
    this.#deps = deps;
    this.acknowledged = new AcknowledgedPuts({ shared: deps.config.sharedKeys > 0 });
  }

  /** Makes all clients forget their leader. */
  forgetLeader(): void {
    this.#cachedLeaders.clear();
  }

  /** Makes a scheduled request. */
  start({ index, client, operation }: ScheduledRequest, now: number): void {
    const { counts, seed, observeMessage } = this.#deps;
    const key = operation.type === "get" ? this.acknowledged.chooseKey(client, operation.choice) : operation.key;
    if (key === undefined) counts.getsNotGenerated++;
    const put = operation.type === "put" ? operation : key === undefined ? operation.instead : undefined;
    const request: Request = {
      index,
      client,
      type: put === undefined ? "get" : "put",
      key: put?.key ?? key ?? "",
      value: put?.value,
      invokedAt: now,
      firstSentAt: now,
      random: new Prng(`${seed}/request/${index}`),
      attempts: 0,
      completedAt: undefined,
      answeredBy: undefined,
    };
    if (request.type === "get") counts.gets++;
    else counts.puts++;
    this.#requests.push(request);
    const { type: name, value } = request;
    observeMessage?.({
      type: "client-invoke",
      at: now,
      operation: index,
      client,
      name,
      key: request.key,
      ...(value && { value }),
    });
    this.#send(request, now);
  }

  /** Handles a response from the replica `from`. `bytes` is the datagram's size, for the trace. */
  handleAnswer(from: CourseAddress, message: AnswerDatagram, { now, bytes }: { now: number; bytes: number }): void {
    const attempt = this.#attempts.get(message.MID);
    traceAnswer(this.#deps, { from, message, bytes, now });
    const fault = responseViolation(message, attempt);
    if (fault !== undefined) return this.#reportIncorrect(from, fault, now);
    if (attempt === undefined) return;
    if (attempt.state === "done") return this.#reportDuplicate(from, attempt, now);
    this.#cachedLeaders.set(message.dst, message.leader);
    this.#deps.counts.hopLatenciesMs.push(now - attempt.sentAt);
    attempt.state = STATE_AFTER[message.type];
    switch (message.type) {
      case "ok":
        return this.#complete(attempt.request, { from, message, now });
      case "redirect":
        this.#deps.counts.redirects++;
        return this.#send(attempt.request, now);
      case "fail":
        if (attempt.request.type === "get") this.#deps.counts.getFailures++;
        else this.#deps.counts.putFailures++;
        return this.#send(attempt.request, now);
    }
  }

  /** Answered operations so far, for a progress display. */
  get answered(): number {
    return this.#deps.counts.endToEndLatenciesMs.length;
  }

  /** How many requests of a type are unanswered. */
  unanswered(type: "get" | "put"): number {
    return this.#requests.filter((request) => request.type === type && request.completedAt === undefined).length;
  }

  /** The history of all operations. */
  operations(): CourseOperation[] {
    return this.#requests.map((request) => ({
      client: request.client,
      type: request.type,
      key: request.key,
      ...(request.value !== undefined && { value: request.value }),
      invokedAt: request.invokedAt,
      ...(request.completedAt !== undefined && { completedAt: request.completedAt }),
      outcome: request.completedAt === undefined ? "unanswered" : "ok",
      attempts: request.attempts,
      ...(request.answeredBy !== undefined && { replica: request.answeredBy }),
    }));
  }

  #send(request: Request, now: number): void {
    const { fleet } = this.#deps;
    const { client, type, key, random } = request;
    const MID = randomMid(random);
    const randomReplica = random.shuffle(fleet.ids).find((id) => fleet.isLiving(id));
    const leader = this.#livingLeader(client);
    const to = leader === NO_LEADER ? randomReplica : leader;
    if (to === undefined) return;
    request.attempts++;
    const attempt: Attempt = { request, sentAt: now, state: "waiting" };
    this.#attempts.set(MID, attempt);
    const envelope = { src: client, dst: to, leader };
    const message: RequestDatagram =
      type === "get"
        ? { ...envelope, type: "get", MID, key }
        : { ...envelope, type: "put", MID, key, value: request.value ?? "" };
    sendRequest(this.#deps, message, now, (sentAt) => {
      attempt.sentAt = sentAt;
      if (request.attempts === 1) request.firstSentAt = sentAt;
    });
  }

  /** Returns the client's cached leader, or NO_LEADER. Clears the cache if that leader is down. */
  #livingLeader(client: CourseAddress): CourseAddress {
    const cached = this.#cachedLeaders.get(client);
    if (cached !== undefined && this.#deps.fleet.isLiving(cached)) return cached;
    this.#cachedLeaders.delete(client);
    return NO_LEADER;
  }

  #complete(
    request: Request,
    { from, message, now }: { from: CourseAddress; message: AnswerDatagram; now: number },
  ): void {
    const { counts, observeMessage } = this.#deps;
    request.completedAt = now;
    request.answeredBy = from;
    counts.endToEndLatenciesMs.push(now - request.firstSentAt);
    const { index: operation, client } = request;
    if (request.type === "put") {
      counts.acknowledgedPuts++;
      this.acknowledged.put(client, request.key, request.value ?? "");
      observeMessage?.({ type: "client-return", at: now, operation, client, outcome: "ok" });
      return;
    }
    const value = message.value ?? "";
    request.value = value;
    observeMessage?.({ type: "client-return", at: now, operation, client, outcome: "ok", value });
    const expected = this.acknowledged.expected(client, request.key);
    if (expected === undefined || expected === value) return;
    counts.incorrectGets++;
    this.wrongGets.push({ key: request.key, client });
    const fault = `a get of ${request.key} by ${client} returned "${value}"; its last acknowledged put was "${expected}"`;
    this.#reportIncorrect(from, fault + this.#overlapNote(request), now);
  }

  /**
   * Returns a note if a put of the key overlaps the get. In that case, requiring the last acknowledged value is
   * stricter than linearizability.
   */
  #overlapNote(get: Request): string {
    const overlapping = this.#requests.some(
      ({ type, key, completedAt }) =>
        type === "put" && key === get.key && (completedAt ?? Number.POSITIVE_INFINITY) > get.invokedAt,
    );
    return overlapping ? " (a put of this key overlapped the get or was never answered)" : "";
  }

  #reportDuplicate(from: CourseAddress, { request }: Attempt, now: number): void {
    this.#deps.counts.duplicates++;
    const text = `sent a duplicate answer: ${request.answeredBy} had already answered this ${request.type} from ${request.client}`;
    this.#deps.verdicts.add({ severity: "warning", code: "duplicate-answer", replica: from, at: now, text });
  }

  #reportIncorrect(from: CourseAddress, text: string, now: number): void {
    const { counts, verdicts, observe } = this.#deps;
    counts.incorrect++;
    verdicts.add({ severity: "failure", code: "incorrect-answer", replica: from, at: now, text });
    observe?.({ type: "violation", at: now, rule: "correct answers", detail: text, replica: from });
  }
}
