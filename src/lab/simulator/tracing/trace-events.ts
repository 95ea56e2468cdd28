// Trace events for the messages, client operations and faults of a simulated run.
import type { PeerMessage } from "../../../db/replica/index.ts";
import { type SendEvent, TRACE_FORMAT, TRACE_VERSION, type TraceEvent } from "../../trace/index.ts";
import type { OperationOutcome } from "../clients/client.ts";
import { type ClientRequest, type ClientResponse, operationIdOf } from "../clients/client-messages.ts";
import type { EndpointNames } from "../faults/choices.ts";
import type { Action, OperationRequest } from "../faults/decisions.ts";
import type { Envelope } from "../network/network.ts";
import type { RunSettings } from "../settings.ts";

/** A message on the simulated network. */
export type NetworkMessage = PeerMessage | ClientRequest | ClientResponse;

/** Always the first event. */
export function runEvent(run: { seed: string; settings: RunSettings; clients: readonly string[] }): TraceEvent {
  const { seed, settings, clients } = run;
  return {
    type: "run",
    at: 0,
    format: TRACE_FORMAT,
    version: TRACE_VERSION,
    producer: "keelson simulator",
    name: "simulate",
    seed,
    replicas: settings.nodes,
    clients,
    config: JSON.parse(JSON.stringify(settings)),
    replay: `keelson simulate ${settings.database === undefined ? "" : "--system members "}--seed ${seed}`,
  };
}

export function sendEvent(
  at: number,
  { sent: { from, to, id }, message, names }: { sent: Envelope; message: NetworkMessage; names: EndpointNames },
): TraceEvent {
  const [source, target] = [names[from] ?? "", names[to] ?? ""];
  const base = { type: "send", at, id, from: source, to: target, message: message.type } as const;
  if (message.type === "ClientRequest" || message.type === "ClientResponse") {
    const operation = operationIdOf(message);
    return { ...base, operation, summary: summaryOf(message) };
  }
  return { ...base, ...messageLabel(message) };
}

/** The fields of a `send` event that describe a message between members. */
export function messageLabel(message: PeerMessage): Pick<SendEvent, "message" | "term" | "summary" | "heartbeat"> {
  const heartbeat = message.type === "AppendEntries" && message.entries.length === 0;
  const term = "term" in message ? { term: message.term } : {};
  return { message: message.type, ...term, summary: summaryOf(message), ...(heartbeat && { heartbeat }) };
}

export function deliverEvent(
  at: number,
  { sent: { from, to, id }, message, names }: { sent: Envelope; message: NetworkMessage; names: EndpointNames },
): TraceEvent {
  return { type: "deliver", at, id, from: names[from] ?? "", to: names[to] ?? "", message: message.type };
}

export function dropped(
  at: number,
  drop: { sent: Envelope; message: NetworkMessage; names: EndpointNames; reason: "loss" | "partition" | "dead" },
): TraceEvent {
  const { sent: envelope, message, names, reason } = drop;
  const [from, to] = [names[envelope.from] ?? "", names[envelope.to] ?? ""];
  return { type: "drop", at, id: envelope.id, from, to, message: message.type, reason };
}

export function invokeEvent(
  at: number,
  { client, operation, request }: { client: string; operation: number; request: OperationRequest },
): TraceEvent {
  const { kind, key, value, expected = "" } = request;
  const base = { type: "client-invoke", at, operation, client, key: `k${key}` } as const;
  if (value === undefined) return { ...base, name: kind };
  // A create is a cas from null, which is the form that `keelson check` reads.
  if (kind === "create") return { ...base, name: "cas", value: [null, value] };
  return { ...base, name: kind, value: kind === "cas" ? [expected, value] : value };
}

export function returnEvent(
  at: number,
  { client, operation, outcome }: { client: string; operation: number; outcome: OperationOutcome },
): TraceEvent {
  const base = { type: "client-return", at, operation, client } as const;
  if (outcome.type !== "answered") return { ...base, outcome: outcome.type === "failed" ? "fail" : "unknown" };
  const { answer } = outcome;
  if (answer.type === "value") return { ...base, outcome: "ok", value: answer.value ?? null };
  return { ...base, outcome: "ok", ...(answer.type === "written" && { value: answer.result }) };
}

/** The event of a partition: as groups if the cut forms groups, and otherwise as single links. */
export function partition(
  at: number,
  { cut, nodes }: { cut: readonly string[]; nodes: readonly string[] },
): TraceEvent {
  if (cut.length === 0) return { type: "heal", at };
  const isCut = (from: string, to: string) => cut.includes(`${from}>${to}`);
  const groupOf = (id: string) => nodes.filter((other) => other === id || !(isCut(id, other) && isCut(other, id)));
  const groups = [...new Map(nodes.map((id) => [groupOf(id).join(" "), groupOf(id)])).values()];
  const areDisjoint = groups.reduce((sum, group) => sum + group.length, 0) === nodes.length;
  const areConnected = groups.every((group) =>
    group.every((from) => group.every((to) => from === to || !isCut(from, to))),
  );
  if (areDisjoint && areConnected) return { type: "partition", at, groups };
  const oneWay = cut.map((link) => ({ from: link.split(">")[0] ?? "", to: link.split(">")[1] ?? "" }));
  return { type: "partition", at, groups: [nodes], oneWay };
}

/** An annotation that describes an action. */
export function annotation(at: number, action: Action): TraceEvent {
  const { type, at: _at, ...rest } = action;
  const replica = "node" in action ? { replica: action.node } : {};
  return { type: "annotation", at, text: type, detail: JSON.stringify(rest), topic: "fault", ...replica };
}

function summaryOf(message: NetworkMessage): string {
  switch (message.type) {
    case "ClientRequest":
      return `attempt ${message.attempt}`;
    case "ClientResponse":
      return message.answer.type;
    case "AppendEntries": {
      const { prevLogIndex, prevLogTerm, entries, leaderCommit } = message;
      const last = prevLogIndex + entries.length;
      const what = entries.length > 0 ? `entries ${prevLogIndex + 1}..${last}, ` : "";
      return `after ${prevLogIndex}@${prevLogTerm}: ${what}commit ${leaderCommit}`;
    }
    case "AppendEntriesResponse":
      return message.success ? `holds up to ${message.matchIndex}` : `refuses ${message.matchIndex}`;
    case "PreVote":
    case "RequestVote":
      return `log ends with ${message.lastLogIndex}@${message.lastLogTerm}`;
    case "PreVoteResponse":
    case "RequestVoteResponse":
      return message.voteGranted ? "granted" : "refused";
    case "InstallSnapshot":
      return `snapshot ${message.lastIncludedIndex}@${message.lastIncludedTerm}, bytes from ${message.offset} of ${message.totalBytes}`;
    case "InstallSnapshotResponse":
      return message.done ? `installed up to ${message.matchIndex}` : `wants bytes from ${message.nextOffset}`;
    case "ReadIndexRequest":
      return message.context;
    case "ReadIndexResponse":
      return `${message.context} at ${message.readIndex}`;
    case "TimeoutNow":
      return "take over";
    case "ProposalsForwarded":
      return `${message.proposals.length} proposals, batch ${message.batch}`;
    case "ProposalsRefused":
      return `batch ${message.batch}: ${message.refusals.map(({ reason }) => reason).join(", ")}`;
    case "LeasesAsked":
      return `${message.requests.length} leases`;
    case "LeasesAnswered":
      return `${message.answers.length} leases`;
    case "ClockReported":
    case "ClocksSampled":
      return `${message.timeMs} ms`;
    case "StoreChunk":
      return `piece ${message.sequence} of the store at ${message.appliedIndex}${message.isLast ? ", the last" : ""}`;
    case "StoreChunkResponse":
      return `${message.state}, wants piece ${message.nextSequence}`;
  }
}
