// Builds the trace of a five-replica run, for tests of the diagnosis. Times are in seconds.

import { type Diagnosis, diagnose, Recording } from "../../../src/lab/explain/index.ts";
import type { JsonValue, TraceEvent, VerdictEvent } from "../../../src/lab/trace/index.ts";

export const REPLICAS: readonly string[] = ["0000", "0001", "0002", "0003", "0004"];
export const OTHERS = REPLICAS.slice(1);

/** The recording of a run, and of its verdict if it has one. */
export function recorded(events: readonly TraceEvent[], verdict?: Omit<VerdictEvent, "type" | "at">): Recording {
  const recording = new Recording();
  const names = { producer: "test", name: "test", seed: "1", replicas: REPLICAS, clients: ["0015"] };
  recording.add({ type: "run", at: 0, format: "keelson-trace", version: 1, ...names });
  for (const event of events) recording.add(event);
  if (verdict !== undefined) recording.add({ type: "verdict", at: recording.endMs, ...verdict });
  return recording;
}

/** Diagnoses a run that failed the given checks, or that passed if none are given. */
export function diagnosisOf(run: Run, ...checks: readonly string[]): Diagnosis {
  const failed = checks.map((name) => ({ name, detail: "too many" }));
  return diagnose(recorded(run.events, { passed: checks.length === 0, failed }));
}

/** "kind" for a proven cause, "kind?" for a guess. */
export function kindsOf({ causes }: Diagnosis): readonly string[] {
  return causes.map(({ kind, certainty }) => (certainty === "guess" ? `${kind}?` : kind));
}

/** A run in which 0000 is elected in term 1, at 3 s. */
export function led(): Run {
  return new Run().elect(3, "0000", OTHERS, { term: 1 });
}

/** A put that 0000 replicates to `followers` and acknowledges. */
export function storedPut(run: Run, at: number, { value = "v", key = "K", followers = OTHERS.slice(0, 2) } = {}): void {
  const answer = run.ask(at, "put", { to: "0000", key, value });
  run.replicate(at + 0.001, "0000", followers, { value });
  answer(at + 0.002);
}

/** Collects trace events. Call the methods in chronological order. */
export class Run {
  readonly events: TraceEvent[] = [];
  #id = 0;
  #operation = 0;

  /** Adds a message between replicas that is delivered immediately, or lost. `more` contains extra fields. */
  peer(
    at: number,
    from: string,
    to: string,
    { type = "append", leader = from, lost = false, term = 1, more = {} as Readonly<Record<string, JsonValue>> } = {},
  ): this {
    const body = { src: from, dst: to, leader, type, term, ...more };
    const message = this.#send(at, { from, to, type, body });
    if (lost) this.events.push({ ...message, type: "drop", reason: "loss" });
    else this.events.push({ ...message, type: "deliver" });
    return this;
  }

  /** A leader appends to followers, and they answer. */
  replicate(at: number, leader: string, followers: readonly string[], { term = 1, value = "" } = {}): this {
    const more = { entries: value === "" ? [] : [{ value }] };
    for (const follower of followers) this.peer(at, leader, follower, { term, more });
    for (const follower of followers) this.peer(at, follower, leader, { type: "appended", leader, term });
    return this;
  }

  /**
   * Adds an election in which only `voters` grant their votes. If `leads` is true, the candidate then sends a
   * heartbeat. By default, it does so if it has a majority.
   */
  elect(
    at: number,
    candidate: string,
    voters: readonly string[],
    { term, leads = voters.length >= 2 }: { term: number; leads?: boolean },
  ): this {
    const others = REPLICAS.filter((id) => id !== candidate);
    const vote = { leader: "FFFF", term };
    const request = { ...vote, type: "RequestVote", more: { lastLogTerm: 1, lastLogIndex: 5 } };
    for (const other of others) this.peer(at, candidate, other, request);
    for (const other of others) {
      const more = { voteGranted: voters.includes(other) };
      this.peer(at + 0.001, other, candidate, { ...vote, type: "RequestVoteResponse", more });
    }
    return leads ? this.replicate(at + 0.002, candidate, others, { term }) : this;
  }

  /** A client begins a request; the returned function answers it. */
  ask(at: number, type: "get" | "put", { to, key = "K", value }: { to: string; key?: string; value?: string }) {
    const operation = ++this.#operation;
    const client = "0015";
    const MID = `M${String(operation).padStart(3, "0")}`;
    const given = value === undefined ? {} : { value };
    this.events.push({ type: "client-invoke", at: at * 1000, operation, client, name: type, key, ...given });
    const body = { src: client, dst: to, leader: "FFFF", type, MID, key, ...given };
    this.events.push({ ...this.#send(at, { from: client, to, type, body }), type: "deliver" });
    return (
      answeredAt: number,
      answer: { from?: string; leader?: string; returns?: string; isWrong?: boolean } = {},
    ) => {
      const { from = to, leader = from, returns = "", isWrong = false } = answer;
      const ok = { src: from, dst: client, leader, type: "ok", MID };
      this.events.push({ ...this.#send(answeredAt, { from, to: client, type: "ok", body: ok }), type: "deliver" });
      const result = type === "get" ? { value: returns } : {};
      const at = answeredAt * 1000;
      this.events.push({ type: "client-return", at, operation, client, outcome: "ok", ...result });
      if (isWrong) this.events.push({ type: "violation", at, rule: "correct answers", detail: "wrong", replica: from });
    };
  }

  /** An event about one replica, or about the network. */
  event(event: TraceEvent): this {
    this.events.push({ ...event, at: event.at * 1000 } as TraceEvent);
    return this;
  }

  #send(at: number, { from, to, type, body }: { from: string; to: string; type: string; body: JsonValue }) {
    const message = { at: at * 1000, id: ++this.#id, from, to, message: type };
    this.events.push({ ...message, type: "send", body });
    return message;
  }
}
