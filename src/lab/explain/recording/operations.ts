// The clients' operations, from invocation to return.
import type { ClientInvokeEvent, ClientReturnEvent, SendEvent } from "../../trace/index.ts";
import { fieldOf } from "./message-meaning.ts";

/** Only this many attempts of a request are kept: the first ones, and the last. */
export const ATTEMPTS_MAX = 20;

/** A replica's response to a client in a course run. */
export interface RecordedAnswer {
  readonly event: number;
  readonly at: number;
  readonly from: string;
  /** ok, fail or redirect. */
  readonly type: string;
  /** Its `leader` field. */
  readonly leader: string;
}

/** One attempt at a request in a course run. */
export interface RequestAttempt {
  readonly event: number;
  readonly at: number;
  readonly to: string;
  readonly mid: string;
  /** All responses to this attempt. The client acts only on the first. */
  readonly answers: RecordedAnswer[];
}

/** One operation of a client. */
export interface TracedOperation {
  /** The number of the client-invoke event. */
  readonly event: number;
  readonly invoked: ClientInvokeEvent;
  /** Absent while it is pending, and if it was never answered. */
  returned?: ClientReturnEvent;
  /** The number of the client-return event. */
  returnedEvent?: number;
  /** Empty unless this is a course run. */
  readonly attempts: RequestAttempt[];
  /** In a course run, the response that completed the operation. */
  ok?: RecordedAnswer;
}

/** The name of an operation in the course's words. Maelstrom calls a put "write", and a get "read". */
export function courseNameOf({ invoked: { name } }: TracedOperation): string {
  if (name === "write") return "put";
  return name === "read" ? "get" : name;
}

export class Operations {
  readonly #all: TracedOperation[] = [];
  readonly #byNumber = new Map<number, TracedOperation>();
  readonly #byMid = new Map<string, { readonly operation: TracedOperation; readonly attempt: RequestAttempt }>();
  /**
   * By client: the operation that its next request belongs to. Clients retry immediately after a redirect or a fail.
   */
  readonly #currentByClient = new Map<string, TracedOperation>();

  /** In the order in which they began. */
  get all(): readonly TracedOperation[] {
    return this.#all;
  }

  of(number: number): TracedOperation | undefined {
    return this.#byNumber.get(number);
  }

  begin(invoked: ClientInvokeEvent, event: number): void {
    const operation: TracedOperation = { event, invoked, attempts: [] };
    this.#currentByClient.set(invoked.client, operation);
    this.#all.push(operation);
    this.#byNumber.set(invoked.operation, operation);
  }

  /**
   * Observes a message. Returns "retry" if it belongs to a request with ATTEMPTS_MAX attempts, and does not end that
   * request.
   */
  send({ at, from, to, message: type, body }: SendEvent, event: number): "retry" | undefined {
    const id = fieldOf(body, "MID") ?? fieldOf(body, "in_reply_to") ?? fieldOf(body, "msg_id");
    if (id === undefined) return undefined;
    const mid = String(id);
    const current = this.#currentByClient.get(from);
    if (current !== undefined) {
      const evicted = current.attempts.length === ATTEMPTS_MAX ? current.attempts.pop() : undefined;
      if (evicted !== undefined) this.#byMid.delete(evicted.mid);
      const attempt = { event, at, to, mid, answers: [] };
      current.attempts.push(attempt);
      this.#byMid.set(mid, { operation: current, attempt });
      return evicted && "retry";
    }
    const { operation, attempt } = this.#byMid.get(mid) ?? {};
    if (operation?.invoked.client !== to || attempt === undefined) return undefined;
    attempt.answers.push({ event, at, from, type, leader: String(fieldOf(body, "leader")) });
    if (type === "ok") return undefined;
    this.#currentByClient.set(to, operation);
    return operation.attempts.length === ATTEMPTS_MAX ? "retry" : undefined;
  }

  end(returned: ClientReturnEvent, event: number): void {
    const operation = this.#byNumber.get(returned.operation);
    if (operation === undefined) return;
    operation.returned = returned;
    operation.returnedEvent = event;
    // Maelstrom reports a missing key as an error.
    const isMissingKey = returned.value === null;
    const ok = operation.attempts.at(-1)?.answers.findLast(({ type }) => type.endsWith("ok") || isMissingKey);
    if (ok !== undefined) operation.ok = ok;
  }
}
