// Computes each client's latest request at a given time, with its target member and its response.
import { type Recording, requestText, type TracedOperation, valueText } from "../../../src/lab/explain/index.ts";
import type { ClientReturnEvent } from "../../../src/lab/trace/index.ts";

export interface Request {
  readonly operation: TracedOperation;
  /** The request as text, such as "put k0=fig". */
  readonly text: string;
  /** The member that responded, or else the member that was contacted last. */
  readonly member: string | undefined;
  /** The response, such as "written", "read fig" or "outcome unknown". Undefined while the request is pending. */
  readonly answer: string | undefined;
}

/** The latest request of each client after an event, oldest first. */
export function requestsAt(recording: Recording, event: number): readonly Request[] {
  const begun = recording.operations.all.filter((operation) => operation.event <= event);
  const latest = new Map(begun.map((operation) => [operation.invoked.client, operation]));
  return [...latest.values()]
    .toSorted((one, other) => one.event - other.event)
    .map((operation) => {
      const { invoked, returned, returnedEvent = Number.POSITIVE_INFINITY } = operation;
      const answer =
        returned !== undefined && returnedEvent <= event ? describeOutcome(invoked.name, returned) : undefined;
      return { operation, text: requestText(invoked), member: contactedMember(recording, operation, event), answer };
    });
}

/** Returns the member that responded to an operation by `event`, or else the member that was contacted last. */
export function contactedMember(recording: Recording, operation: TracedOperation, event: number): string | undefined {
  const { invoked, returned, returnedEvent = Number.POSITIVE_INFINITY } = operation;
  const isAnswered = returnedEvent <= event && returned?.outcome === "ok";
  for (let number = Math.min(event, returnedEvent); number > operation.event; number--) {
    const message = recording.event(number);
    if (isAnswered && message.type === "deliver" && message.to === invoked.client) return message.from;
    if (message.type === "send" && message.from === invoked.client) return message.to;
  }
  return undefined;
}

/** The latest lock result of each lease holder, oldest first: "lease 2 gets job at revision 4". */
export function lockRemarksAt(recording: Recording, event: number): readonly string[] {
  const latest = new Map<string, string>();
  for (let number = 1; number <= event; number++) {
    const remark = recording.event(number);
    if (remark.type !== "annotation" || remark.topic !== "client") continue;
    const [holder] = /^lease \d+/.exec(remark.text) ?? [];
    if (holder === undefined) continue;
    latest.delete(holder);
    latest.set(holder, remark.text);
  }
  return [...latest.values()];
}

function describeOutcome(name: string, { outcome, value }: ClientReturnEvent): string {
  if (outcome !== "ok") return outcome === "fail" ? "refused" : "outcome unknown";
  if (name === "get") return `read ${valueText(value)}`;
  return value === "refused" ? "no effect" : "written";
}
