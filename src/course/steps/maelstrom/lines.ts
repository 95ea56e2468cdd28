// Translates between Maelstrom's JSON lines and the course's messages, for one attempt.
//
// StepWorld sees init_ok as a hello, a read as a get, a write as a put, and an error as "fail". A message between nodes
// is delivered as it was printed, while StepWorld sees a copy with the course's envelope fields. The logs and the trace
// show the original messages.
import type { JsonValue, SendEvent, TraceEvent } from "../../../lab/trace/index.ts";
import {
  BROADCAST,
  type CourseAddress,
  isObject,
  type JsonObject,
  NO_LEADER,
  type ParsedDatagram,
  type RequestDatagram,
} from "../../protocol.ts";
import type { LineProtocol, ParsedLine } from "../../runner/processes/line-protocol.ts";
import { classifyMessage } from "./classify-message.ts";
import { decodeWords, textOfBytes } from "./encoded-text.ts";
import { Leadership } from "./leadership.ts";
import { type Answer, type Message, parseAnswer, parseLine, quoted } from "./message.ts";
import { reword } from "./words.ts";

interface SentRequest {
  readonly request: RequestDatagram;
  /** The first answer, which is the only one that Maelstrom's client would wait for. */
  answer?: Answer;
  /** The body of the last answer. */
  answerBody?: JsonObject;
  /** Whether a read has returned the value of this write. */
  isRead?: boolean;
}

/** The node and client IDs of an attempt. */
interface Participants {
  readonly nodes: readonly CourseAddress[];
  readonly clients: readonly CourseAddress[];
}

const INIT = { client: "c0", msgId: 1 };
const REQUEST_NAMES = { get: "read", put: "write" } as const;

/** The maximum nesting depth at which to search a message for values. */
const DEPTH_MAX = 16;

/** The line protocol for Maelstrom nodes. Keys, values and MIDs must be decimal integers. */
export class MaelstromLines implements LineProtocol {
  readonly #participants: Participants;
  readonly #leadership = new Leadership();
  readonly #byMid = new Map<string, SentRequest>();
  readonly #writesByValue = new Map<string, SentRequest>();
  /** Maps the translated copy of each message between nodes to its original body. */
  readonly #bodies = new WeakMap<object, JsonObject>();
  /** The most recently traced client request or response. Its delivery event follows immediately. */
  #lastClientMessage: Pick<SendEvent, "id" | "message"> | undefined;
  #lastId = 0;

  constructor(participants: Participants) {
    this.#participants = participants;
  }

  greeting(id: CourseAddress): string {
    const body = { type: "init", msg_id: INIT.msgId, node_id: id, node_ids: this.#participants.nodes };
    return JSON.stringify({ id: ++this.#lastId, src: INIT.client, dest: id, body });
  }

  encode(request: RequestDatagram): string {
    const sent = { request };
    this.#byMid.set(request.MID, sent);
    if (request.type === "put") this.#writesByValue.set(request.value, sent);
    return JSON.stringify({ id: ++this.#lastId, src: request.src, dest: request.dst, body: requestBody(request) });
  }

  parse(line: string, from: CourseAddress): ParsedLine | undefined {
    const message = parseLine(line);
    if (typeof message !== "string" && this.#participants.nodes.includes(message.dest))
      return this.#parsePeer(message, { line, from });
    const parsed = typeof message === "string" ? incorrect(message) : this.#parseToClient(message, from);
    return parsed && { parsed };
  }

  caveat(): string | undefined {
    return this.#leadership.caveat();
  }

  translateEvent(event: TraceEvent): TraceEvent {
    switch (event.type) {
      case "send":
        return this.#translateSend(event);
      case "deliver":
      case "drop":
        return event.id === this.#lastClientMessage?.id ? { ...event, ...this.#lastClientMessage } : event;
      case "client-invoke":
        return event.name === "put"
          ? { ...event, name: "write", value: Number(event.value) }
          : { ...event, name: "read" };
      case "client-return":
        if (event.outcome !== "ok") return { ...event, detail: "error" };
        return typeof event.value === "string" ? { ...event, value: JSON.parse(event.value || "null") } : event;
      case "annotation":
        return { ...event, text: reword(event.text) };
      case "violation":
        return { ...event, detail: reword(event.detail) };
      default:
        return event;
    }
  }

  #parsePeer({ dest, body, hasId }: Message, { line, from }: { line: string; from: CourseAddress }): ParsedLine {
    const info = classifyMessage(body, from);
    const leader = this.#leadership.sent(info, { from, to: dest });
    // Omit the message IDs, which would make a retry look like a different request.
    const { msg_id: _id, in_reply_to: _request, ...fields } = body;
    const message = { ...this.#withTextValues(fields), src: from, dst: dest, leader, type: info.name };
    // Parsing and printing the line again could round its numbers.
    const lineWithId = hasId ? line : line.replace("{", `{"id":${++this.#lastId},`);
    this.#bodies.set(message, body);
    const onDelivery = () => this.#leadership.recordDelivery(info, { from, to: dest });
    return { parsed: { kind: "peer", message }, relay: { line: lineWithId, onDelivery } };
  }

  #parseToClient({ dest, body }: Message, from: CourseAddress): ParsedDatagram | undefined {
    const { type, in_reply_to: msgId } = body;
    if (dest === INIT.client) {
      if (type === "init_ok" && msgId === INIT.msgId)
        return { kind: "hello", message: { src: from, dst: BROADCAST, leader: NO_LEADER, type: "hello" } };
      return incorrect(`the response to init must be init_ok, with ${INIT.msgId} as "in_reply_to": ${quoted(body)}`);
    }
    if (!this.#participants.clients.includes(dest)) {
      const services = /-(?:kv|tso)$/.test(dest)
        ? ". The steps test your own Raft, and don't provide Maelstrom's services"
        : "";
      return incorrect(`"dest" is ${quoted(dest)}, which is neither a node nor a client${services}`);
    }
    const sent = typeof msgId === "number" ? this.#byMid.get(String(msgId)) : undefined;
    if (sent?.request.src !== dest)
      return incorrect(`"in_reply_to" must be the "msg_id" of a request from ${dest}: ${quoted(body)}`);
    return this.#parseAnswer(body, { sent, from });
  }

  #parseAnswer(
    body: JsonObject,
    { sent, from }: { sent: SentRequest; from: CourseAddress },
  ): ParsedDatagram | undefined {
    const { type, src: dst, MID } = sent.request;
    // The course forbids a second answer after "fail", but Maelstrom's clients ignore it.
    if (sent.answer?.type === "fail") return undefined;
    const answer = parseAnswer(body, REQUEST_NAMES[type]);
    if (typeof answer === "string") return sent.answer === undefined ? incorrect(answer) : undefined;
    const violation = sent.answer === undefined ? this.#noteFirstAnswer(sent, answer) : undefined;
    if (violation !== undefined) return incorrect(violation);
    sent.answerBody = body;
    const leader = this.#leadership.leaderForAnswer(from, { isError: answer.type === "fail" });
    const result = answer.type === "ok" ? answer : { type: answer.type };
    return { kind: "answer", message: { src: from, dst, leader, MID, ...result } };
  }

  /** Records a response. Returns an error message if a write has both failed definitely and been read, in any order. */
  #noteFirstAnswer(sent: SentRequest, answer: Answer): string | undefined {
    sent.answer = answer;
    const source = answer.type === "ok" ? this.#writesByValue.get(answer.value ?? "") : undefined;
    if (source !== undefined) source.isRead = true;
    const { request, answer: refusal, isRead } = source ?? sent;
    if (!isRead || request.type !== "put" || refusal?.type !== "fail" || !refusal.isDefinite) return undefined;
    return (
      `a read returned ${request.value}, although its write got the definite error ${refusal.code}. If a write may ` +
      "still take effect, respond with error 0 or 13, or don't respond"
    );
  }

  /** Converts written values to strings, because the diagnosis finds a put in a message by its string value. */
  #withTextValues(object: JsonObject, depth = 0): JsonObject {
    const convert = (value: JsonValue, level: number): JsonValue => {
      if (typeof value === "number") return this.#writesByValue.has(String(value)) ? String(value) : value;
      if (typeof value === "string") return this.#decodedIfWrite(value);
      if (typeof value !== "object" || value === null) return value;
      if (level >= DEPTH_MAX) return null;
      if (isObject(value)) return this.#withTextValues(value, level + 1);
      return textOfBytes(value) ?? value.map((part) => convert(part, level + 1));
    };
    return Object.fromEntries(Object.entries(object).map(([name, value = null]) => [name, convert(value, depth)]));
  }

  /** Returns the decoded text if it contains the value of a write. Any other text may only appear to be encoded. */
  #decodedIfWrite(text: string): string {
    const decoded = decodeWords(text);
    if (decoded === text) return text;
    const numbers = decoded.match(/\d+/g) ?? [];
    return numbers.some((number) => this.#writesByValue.has(number)) ? decoded : text;
  }

  #translateSend(event: SendEvent): SendEvent {
    const { id, from, body: copy } = event;
    if (copy === undefined || !isObject(copy)) return event;
    const printed = this.#bodies.get(copy);
    if (printed !== undefined) return { ...event, body: printed };
    const isRequest = this.#participants.clients.includes(from);
    const body = isRequest ? requestBody(copy) : (this.#byMid.get(String(copy["MID"]))?.answerBody ?? {});
    this.#lastClientMessage = { id, message: String(body["type"]) };
    return { ...event, ...this.#lastClientMessage, body };
  }
}

function requestBody({
  type,
  MID,
  key,
  value,
}: Partial<Record<"type" | "MID" | "key" | "value", unknown>>): JsonObject {
  const fields = { msg_id: Number(MID), key: Number(key) };
  return type === "put" ? { type: "write", ...fields, value: Number(value) } : { type: "read", ...fields };
}

function incorrect(reason: string): ParsedDatagram {
  return { kind: "incorrect", reason };
}
