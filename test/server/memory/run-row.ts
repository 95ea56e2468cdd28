// Runs one row of the table of calls against a member, and checks the member and the outcomes of the callers.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { eventually } from "../../support/eventually.ts";
import { inParallel } from "../../support/in-parallel.ts";
import { Caller, type Stall } from "./callers.ts";
import { count } from "./fixtures.ts";
import type { LimitedMember } from "./limited-member.ts";
import type { Row } from "./rows.ts";

export const MIB = 1024 * 1024;
const CALLERS = 1000;
/** A load lasts at least this long before its callers may be cancelled. */
const LOAD_MS = 1000;
/** Callers that share the bandwidth evenly all finish last, so this much data also shows that the member serves them. */
const RECEIVED_BYTES_MAX = 1024 * MIB;
const TIMEOUT_MS = 90_000;
const POLL_MS = 20;
/** Stays below the member's backlog of unaccepted connections. */
const CONNECTING_MAX = 100;

export async function runRow(t: TestContext, member: LimitedMember, row: Row): Promise<{ wasOverloaded: boolean }> {
  for (const fixture of row.needs ?? []) await member.load(fixture);
  const run = new Run(member, row);
  try {
    await run.perform();
    return { wasOverloaded: run.wasOverloaded };
  } catch (cause) {
    // Connections break a moment before the exit of the process is reported.
    await Promise.race([member.process.ended(), delay(500)]);
    if (member.process.isRunning) throw cause;
    const status = await member.process.ended();
    const how = status === null ? "was killed" : `exited with status ${status}`;
    throw new Error(`the member ${how}. Its log ends:\n${member.process.log.slice(-1000)}`, { cause });
  } finally {
    t.diagnostic(`${t.name}: ${run.summary()}`);
  }
}

class Run {
  readonly #member: LimitedMember;
  readonly #row: Row;
  readonly #callers: Caller[] = [];
  readonly #stalled: Caller[] = [];
  #startBytes = 0;
  #slowestProbeMs = 0;

  constructor(member: LimitedMember, row: Row) {
    this.#member = member;
    this.#row = row;
  }

  async perform(): Promise<void> {
    this.#startBytes = this.#member.peak.reset();
    try {
      await this.#load();
    } finally {
      for (const caller of [...this.#callers, ...this.#stalled]) caller.close();
    }
    await this.#probe();
    this.#checkOutcomes();
  }

  get wasOverloaded(): boolean {
    return [...this.#callers, ...this.#stalled].some(({ outcome }) => outcome?.text.includes("too many requests"));
  }

  summary(): string {
    const mebibytes = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;
    const groups = Map.groupBy(this.#callers, ({ outcome }) =>
      outcome?.text ? `${outcome.kind} (${outcome.text.slice(0, 80)})` : outcome?.kind,
    );
    return [
      `peak ${mebibytes(this.#member.peak.bytes)}, from ${mebibytes(this.#startBytes)}`,
      `slowest probe ${Math.round(this.#slowestProbeMs)} ms`,
      `received ${mebibytes(this.#receivedBytes())}`,
      ...[...groups].slice(0, 6).map(([outcome, { length }]) => `${length} ${outcome}`),
    ].join("; ");
  }

  async #load(): Promise<void> {
    const { beside, trigger } = this.#row;
    if (beside !== undefined) {
      await this.#start(this.#stalled, beside.row, beside.stall);
      await this.#probeUntil("the stalled clients have filled their buffers", (elapsedMs) => elapsedMs >= LOAD_MS);
    }
    await this.#start(this.#callers, this.#row);
    const isStarted = ({ received, outcome }: Caller): boolean => received.messages > 0 || outcome !== undefined;
    if (trigger !== undefined) await this.#probeUntil("every stream has started", () => this.#callers.every(isStarted));
    await Promise.all([
      trigger?.(this.#member),
      this.#probeUntil("the callers have their results", (elapsedMs) => this.#isOver(elapsedMs)),
    ]);
  }

  async #start(callers: Caller[], row: Row, stall?: Stall): Promise<void> {
    const { transport, path, until } = row;
    const url = new URL(this.#member.process.clientUrl);
    const bodyOf = await row.bodies(this.#member);
    const { token } = this.#member;
    let hasFailed = false;
    await inParallel(CONNECTING_MAX, count(row.callers ?? CALLERS), async (index) => {
      if (hasFailed) return;
      const caller = new Caller(url, { transport, path, body: bodyOf(index), token, until, stall });
      callers.push(caller);
      await caller.connect(url).catch((error: unknown) => {
        hasFailed = true;
        throw error;
      });
    });
    for (const caller of callers) caller.send();
  }

  #isOver(elapsedMs: number): boolean {
    if (this.#callers.every(({ outcome }) => outcome !== undefined)) return true;
    const { expect } = this.#row;
    return expect !== "all responses" && expect !== "all outcomes" && elapsedMs >= LOAD_MS && this.#isServed();
  }

  /** False if the load never reached the work that the row is about, for example because its request is invalid. */
  #isServed(): boolean {
    const { expect } = this.#row;
    const outcomes = this.#callers.map(({ outcome }) => outcome);
    if (expect instanceof RegExp) return outcomes.some((one) => one?.kind === "error" && expect.test(one.text));
    const isCutOff = (text = ""): boolean => expect === "all outcomes" && /watch cancelled|too large|exceed/.test(text);
    return (
      outcomes.some((one) => one?.kind === "response" || isCutOff(one?.text)) ||
      this.#receivedBytes() >= RECEIVED_BYTES_MAX
    );
  }

  #checkOutcomes(): void {
    const kinds = new Set(this.#callers.map(({ outcome }) => outcome?.kind));
    assert.ok(!kinds.has("indefinite"), `callers got neither a response nor a definite error: ${this.summary()}`);
    assert.ok(this.#isServed(), `no caller got the expected result: ${this.summary()}`);
    // A thousand of the largest requests are gigabytes, and reading them can take longer than a write may wait.
    const hasTimeout = this.#callers.some(({ outcome }) => outcome?.text.includes("request timed out"));
    if (this.#row.expect === "all outcomes") assert.ok(!hasTimeout, `writes timed out: ${this.summary()}`);
    if (this.#row.expect === "all responses") assert.ok(!kinds.has("error"), `calls failed: ${this.summary()}`);
  }

  /** Probes the member at least once, and then until the condition holds. One failed probe fails the row. */
  async #probeUntil(condition: string, holds: (elapsedMs: number) => boolean): Promise<void> {
    const began = performance.now();
    let failure: unknown;
    const attempt = async (): Promise<boolean> => {
      await this.#probe().catch((error: unknown) => {
        failure = error;
      });
      return failure !== undefined || holds(performance.now() - began);
    };
    await eventually(condition, attempt, { timeoutMs: TIMEOUT_MS, intervalMs: POLL_MS });
    if (failure !== undefined) throw failure;
  }

  async #probe(): Promise<void> {
    const began = performance.now();
    await this.#member.probe();
    this.#slowestProbeMs = Math.max(this.#slowestProbeMs, performance.now() - began);
  }

  #receivedBytes(): number {
    return this.#callers.reduce((sum, { received }) => sum + received.bytes, 0);
  }
}
