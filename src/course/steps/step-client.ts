// The client of a step. It sends individual requests to chosen replicas, and checks every response.
//
// Every put, including a retry, has a unique value, so the result of a get identifies the put that it observed. An
// unacknowledged put may take effect at any time. A get is incorrect only if no such ordering explains its result.
import type { Prng } from "../../base/index.ts";
import { seconds, valueText } from "../../lab/explain/index.ts";
import type { AnswerDatagram, CourseAddress, RequestDatagram } from "../protocol.ts";
import {
  type AttemptState,
  type ClientLink,
  responseViolation,
  STATE_AFTER,
  sendRequest,
  traceAnswer,
} from "../runner/world/client-link.ts";
import { AttemptEnded, failAsWrong } from "./attempt.ts";

/** A request that was sent once, to one replica. */
export interface Request {
  readonly type: "get" | "put";
  readonly to: CourseAddress;
  readonly key: string;
  /** The value of a put; empty for a get. */
  readonly value: string;
  /** The first response, once it has arrived. */
  readonly answer: AnswerDatagram | undefined;
}

/** Generates the keys, values and message IDs of one attempt. */
export interface RequestGenerator {
  key(): string;
  /** A protocol may ignore `length`. */
  value(length?: number): string;
  mid(): string;
}

interface ClientOptions {
  readonly random: Prng;
  readonly now: () => number;
  readonly protocol: { readonly clients: readonly CourseAddress[]; requestTexts(random: Prng): RequestGenerator };
}

interface SentRequest extends Request {
  readonly client: CourseAddress;
  /** The logical time at which the request was sent. It also identifies the operation in the trace. */
  readonly order: number;
  readonly checksValue: boolean;
  answer: AnswerDatagram | undefined;
  state: AttemptState;
  /** The first proof that a put has taken effect: its `ok`, or a get of its value. */
  proof: { readonly order: number; readonly text: string } | undefined;
}

export function isOk({ answer }: Request): boolean {
  return answer?.type === "ok";
}

/** The client of one attempt. */
export class StepClient<Packet> {
  readonly #link: ClientLink<Packet>;
  readonly #random: Prng;
  readonly #generator: RequestGenerator;
  readonly #clients: readonly CourseAddress[];
  readonly #now: () => number;
  readonly #byMid = new Map<string, SentRequest>();
  readonly #putsByKey = new Map<string, readonly SentRequest[]>();
  #order = 0;

  constructor(link: ClientLink<Packet>, { random, now, protocol }: ClientOptions) {
    this.#link = link;
    this.#random = random;
    this.#generator = protocol.requestTexts(random);
    this.#clients = protocol.clients;
    this.#now = now;
  }

  /** All requests so far, in order. */
  get requests(): readonly Request[] {
    return [...this.#byMid.values()];
  }

  newKey(): string {
    return this.#generator.key();
  }

  /** Sends a put of a new value. Key and value look like those of the course, unless a `length` is given. */
  put(to: CourseAddress, { key = this.newKey(), length }: PutOptions = {}): Request {
    const put = this.#send({ type: "put", to, key, value: this.#generator.value(length), checksValue: false });
    this.#putsByKey.set(key, [...(this.#putsByKey.get(key) ?? []), put]);
    return put;
  }

  /** Sends a get. A wrong value fails the step, unless `checksValue` is false. */
  get(to: CourseAddress, key: string, { checksValue = true } = {}): Request {
    return this.#send({ type: "get", to, key, value: "", checksValue });
  }

  /** Handles a response from the replica `from`. Throws AttemptEnded if the response is incorrect. */
  receive(from: CourseAddress, answer: AnswerDatagram, bytes: number): void {
    const now = this.#now();
    traceAnswer(this.#link, { from, message: answer, bytes, now });
    const request = this.#byMid.get(answer.MID);
    const fault = responseViolation(answer, request && { request, state: request.state });
    if (fault !== undefined) throw new AttemptEnded("protocol", `${from} ${fault}.`);
    if (request?.state === "done") this.#link.counts.duplicates++;
    if (request?.state !== "waiting") return;
    request.answer = answer;
    request.state = STATE_AFTER[answer.type];
    this.#traceReturn(request, { replica: from, answer });
    if (answer.type !== "ok") return;
    if (request.type === "put")
      this.#markApplied(request, `${from} acknowledged a put of the value ${quoted(request.value)}`);
    else if (request.checksValue) this.#checkValue(request, { from, value: answer.value ?? "" });
  }

  #send(fields: Pick<SentRequest, "type" | "to" | "key" | "value" | "checksValue">): SentRequest {
    const { type, to, key, value } = fields;
    const order = ++this.#order;
    const client = this.#clientOf(key);
    const request: SentRequest = { ...fields, client, order, answer: undefined, state: "waiting", proof: undefined };
    const envelope = { src: client, dst: to, leader: to, MID: this.#generator.mid(), key };
    const message: RequestDatagram = type === "get" ? { ...envelope, type } : { ...envelope, type, value };
    this.#byMid.set(envelope.MID, request);
    const at = this.#now();
    const invoked = { at, operation: order, client, name: type, key, ...(type === "put" && { value }) };
    this.#link.observeMessage?.({ type: "client-invoke", ...invoked });
    sendRequest(this.#link, message, at);
    return request;
  }

  /** As in the course, each key belongs to one client. */
  #clientOf(key: string): CourseAddress {
    return this.#putsByKey.get(key)?.[0]?.client ?? this.#random.pick(this.#clients);
  }

  #checkValue(get: SentRequest, { from, value }: { from: CourseAddress; value: string }): void {
    const puts = this.#putsByKey.get(get.key) ?? [];
    const observedPut = puts.find((put) => put.value === value);
    const observedAppliedBy = observedPut === undefined ? 0 : (observedPut.proof?.order ?? Number.POSITIVE_INFINITY);
    const missed = puts.findLast(({ order, proof }) => order > observedAppliedBy && proof && proof.order < get.order);
    if (missed?.proof !== undefined) {
      const returned = observedPut === undefined ? quoted(value) : `the older value ${quoted(value)}`;
      failAsWrong(
        `${missed.proof.text}. At ${seconds(this.#now())}, ${from} answered a later get of its key with ${returned}.`,
      );
    }
    if (observedPut !== undefined) this.#markApplied(observedPut, `${from} answered a get with ${quoted(value)}`);
    else if (value !== "")
      failAsWrong(`${from} answered a get with ${quoted(value)}, which was never put under that key.`);
  }

  #markApplied(put: SentRequest, event: string): void {
    put.proof ??= { order: ++this.#order, text: `At ${seconds(this.#now())}, ${event}` };
  }

  #traceReturn(request: SentRequest, { replica, answer }: { replica: CourseAddress; answer: AnswerDatagram }): void {
    const { order: operation, client, type } = request;
    const returned = { type: "client-return", at: this.#now(), operation, client, replica } as const;
    // A deposed leader may redirect a put that its successor commits.
    if (answer.type !== "ok") this.#link.observeMessage?.({ ...returned, outcome: "unknown", detail: answer.type });
    else
      this.#link.observeMessage?.({ ...returned, outcome: "ok", ...(type === "get" && { value: answer.value ?? "" }) });
  }
}

interface PutOptions {
  readonly key?: string | undefined;
  readonly length?: number | undefined;
}

function quoted(value: string): string {
  return value === "" ? '""' : `"${valueText(value)}"`;
}
