// The transcript that `keelson replay` prints: a scenario's decisions in order of time, and the state changes before
// the violation.
import { invokeText, returnText, stateText } from "../../../lab/analysis/index.ts";
import type { Decision, Scenario, SeedReport } from "../../../lab/simulator/index.ts";
import type { SendEvent, TraceEvent } from "../../../lab/trace/index.ts";
import { ruleMeaningLines } from "./rule-meaning.ts";

/** The number of final rows to show in full. Earlier rows are shown only if they are significant, such as crashes. */
const LAST_ROWS = 40;

interface Row {
  readonly at: number;
  readonly actor: string;
  readonly text: string;
  /** The row is shown even if it isn't among the last ones. */
  readonly isSignificant: boolean;
}

/** Collects the events of a run and formats them. */
export class ScenarioTranscript {
  readonly #rows: Row[] = [];
  readonly #deliveryTexts = new Map<string, string>();
  readonly #untimed: readonly string[];
  readonly #sendCounts = new Map<string, number>();
  readonly #invocations = new Map<number, { name: string; key: string; invokedAt: number }>();

  constructor({ decisions }: Pick<Scenario, "decisions">) {
    const untimed: string[] = [];
    for (const decision of decisions) {
      if (decision.type === "message")
        this.#deliveryTexts.set(`${decision.link}#${decision.n}`, deliveryText(decision.arrivesAfter));
      else if (!("at" in decision)) untimed.push(untimedText(decision));
    }
    this.#untimed = untimed;
  }

  /** Adds the next event of the run. */
  add(event: TraceEvent): void {
    const row = this.#rowOf(event);
    if (row !== undefined) this.#rows.push({ at: event.at, ...row });
  }

  /** The transcript as lines. */
  lines(): readonly string[] {
    const from = this.#rows.length - LAST_ROWS;
    const shown = this.#rows.filter(({ isSignificant }, index) => isSignificant || index >= from);
    const omittedCount = this.#rows.length - shown.length;
    return [
      ...this.#untimed.map((text) => `             ${text}`),
      ...(omittedCount > 0
        ? [`             (${omittedCount} earlier changes of state are left out; --trace has everything)`]
        : []),
      ...shown.map(({ at, actor, text }) => `${(at / 1000).toFixed(3).padStart(9)} s  ${actor.padEnd(6)} ${text}`),
    ];
  }

  #rowOf(event: TraceEvent): Omit<Row, "at"> | undefined {
    switch (event.type) {
      case "send":
        return this.#sendRow(event);
      case "state":
        return { actor: event.replica, text: stateText(event), isSignificant: event.role !== undefined };
      case "kill":
        return { actor: event.replica, text: killText(event.detail), isSignificant: true };
      case "annotation":
        return {
          actor: event.replica ?? "",
          text: `${event.text} ${event.detail ?? ""}`.trim(),
          isSignificant: event.topic !== "client",
        };
      case "client-invoke":
        this.#invocations.set(event.operation, { name: event.name, key: event.key, invokedAt: event.at });
        return { actor: event.client, text: invokeText(event).slice(event.client.length + 1), isSignificant: true };
      case "client-return": {
        const text = returnText(event, this.#invocations.get(event.operation)).slice(event.client.length + 1);
        return { actor: event.client, text, isSignificant: true };
      }
      default:
        return undefined;
    }
  }

  /** Includes only the messages that a decision affects. */
  #sendRow({ from, to, message, summary }: SendEvent): Omit<Row, "at"> | undefined {
    const link = `${from}>${to}`;
    const n = (this.#sendCounts.get(link) ?? 0) + 1;
    this.#sendCounts.set(link, n);
    const delivery = this.#deliveryTexts.get(`${link}#${n}`);
    if (delivery === undefined) return undefined;
    const description = summary === undefined ? message : `${message} (${summary})`;
    return {
      actor: from,
      text: `sends ${description} to ${to}, message ${n} of ${link}: ${delivery}`,
      isSignificant: true,
    };
  }
}

/** The outcome of a run, in one or more lines. */
export function outcomeText({ violation, virtualMs, traceHash }: SeedReport): string {
  const time = `${(virtualMs / 1000).toFixed(3)} s of virtual time, trace hash ${traceHash}`;
  if (violation === undefined) return `no rule was broken in ${time}`;
  const { oracle, rule, detail, at } = violation;
  return [
    `${oracle}: ${rule} at ${(at / 1000).toFixed(3)} s; ${time}`,
    ...detail.split("\n").map((line) => `  ${line}`),
    ...ruleMeaningLines(rule),
  ].join("\n");
}

function deliveryText(arrivesAfter: readonly number[]): string {
  if (arrivesAfter.length === 0) return "it is lost";
  return `it arrives after ${arrivesAfter.map((ms) => `${ms} ms`).join(", and again after ")}`;
}

function untimedText(decision: Exclude<Decision, { at: number } | { type: "message" }>): string {
  switch (decision.type) {
    case "slow":
      return `${decision.node}: ${decision.step} ${decision.n} takes ${decision.ms} ms`;
    case "sync-error":
      return `${decision.node}: sync ${decision.n} fails, and the process is down for ${decision.downMs} ms`;
    case "misread":
      return `${decision.node}: startup ${decision.n} reads a flipped bit, and is retried after ${decision.downMs} ms`;
    case "die":
      return `${decision.node}: dies ${decision.boundary} (occurrence ${decision.n}), down for ${decision.downMs} ms`;
    case "outsiders":
      return `still faulty after healing: ${decision.nodes.map(({ node, state }) => `${node} (${state})`).join(", ")}`;
  }
}

/** Most causes of a kill continue the verb, as in "dies before sending". */
function killText(cause = "any time"): string {
  if (cause === "any time") return "dies";
  if (cause === "was removed") return "stops, because it was removed";
  return cause === "sync error" ? "dies of a sync error" : `dies ${cause}`;
}
