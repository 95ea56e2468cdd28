// Sends the shell's requests, and matches responses to them. It uses the same link and protocol checks as StepClient.
// StepClient itself is unsuitable, because it generates its own values and keeps every request in order to check gets.
import { type AnswerDatagram, type CourseAddress, clientIds } from "../protocol.ts";
import { type ClientLink, responseViolation, STATE_AFTER, sendRequest } from "../runner/world/client-link.ts";

export type Operation =
  | { readonly type: "get"; readonly key: string }
  | { readonly type: "put"; readonly key: string; readonly value: string };

/** A request that was sent once, to one replica. */
export interface SentRequest {
  readonly type: Operation["type"];
  readonly to: CourseAddress;
  readonly client: CourseAddress;
  /** The first valid response, once it has arrived. Its `src` differs from `to` if the request was forwarded. */
  answer: AnswerDatagram | undefined;
}

/** The number of recent requests to remember. Responses to older requests are ignored. */
const REQUESTS_KEPT = 1000;
const MID_LENGTH = 16;

/** The shell's only client. Its message IDs are consecutive numbers. */
export class ShellClient<Packet> {
  readonly #link: ClientLink<Packet>;
  readonly #byMid = new Map<string, SentRequest>();
  #sent = 0;

  constructor(link: ClientLink<Packet>) {
    this.#link = link;
  }

  /** Sends a request at the time `now`, in ms. */
  send(operation: Operation, to: CourseAddress, now: number): Readonly<SentRequest> {
    const [client = ""] = clientIds(this.#link.fleet.ids.length);
    const request = { type: operation.type, to, client, answer: undefined };
    const MID = midOf(++this.#sent);
    this.#byMid.set(MID, request);
    this.#byMid.delete(midOf(this.#sent - REQUESTS_KEPT));
    sendRequest(this.#link, { src: client, dst: to, leader: to, MID, ...operation }, now);
    return request;
  }

  /** Records a response. If the response violates the protocol, returns a description of the violation instead. */
  receive(answer: AnswerDatagram): string | undefined {
    const request = this.#byMid.get(answer.MID);
    if (request === undefined) {
      const isForgotten = Number(answer.MID) <= this.#sent - REQUESTS_KEPT;
      return isForgotten ? undefined : responseViolation(answer, undefined);
    }
    const state = request.answer === undefined ? "waiting" : STATE_AFTER[request.answer.type];
    const violation = responseViolation(answer, { request, state });
    if (violation === undefined) request.answer ??= answer;
    return violation;
  }
}

function midOf(number: number): string {
  return String(number).padStart(MID_LENGTH, "0");
}
