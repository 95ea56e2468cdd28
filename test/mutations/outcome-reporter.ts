// A reporter for Node's test runner that prints the outcome of each test as one line of JSON.
import type { TestEvent } from "node:test/reporters";

/** The outcome of one test. */
export interface Outcome {
  /** The names of its suites and its own, joined by " > ". */
  readonly name: string;
  /** "failed": the test ran and threw. "broke": it timed out, was cancelled, or the patched code is invalid. */
  readonly result: "passed" | "failed" | "was skipped" | "broke";
  readonly error?: string;
}

type Ended = Extract<TestEvent, { type: "test:pass" | "test:fail" }>;

/** Node's failure types that mean that the test's own code threw. */
const THROWN = ["testCodeFailure", "uncaughtException", "unhandledRejection"];
/** These errors indicate an invalid patch, not the bug that the patch was meant to inject. */
const FAULTY_PATCH = /ReferenceError|SyntaxError|ERR_MODULE_NOT_FOUND/;

// biome-ignore lint/style/noDefaultExport: Node loads a reporter from the default export
export default async function* reportOutcomes(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const names: string[] = [];
  for await (const event of events) {
    if (event.type === "test:start") names[event.data.nesting] = event.data.name;
    if (event.type !== "test:pass" && event.type !== "test:fail") continue;
    const name = [...names.slice(0, event.data.nesting), event.data.name].join(" > ");
    const testOutcome: Outcome = { name, ...resultOf(event) };
    yield `\n${JSON.stringify({ testOutcome })}\n`;
  }
}

function resultOf({ type, data }: Ended): Omit<Outcome, "name"> {
  if ((data.skip ?? data.todo ?? false) !== false) return { result: "was skipped" };
  if (type === "test:pass") return { result: "passed" };
  const failure = data.details.error;
  const error = String(failure.cause ?? failure);
  const hasThrown = "failureType" in failure && THROWN.includes(String(failure.failureType));
  return { result: hasThrown && !FAULTY_PATCH.test(error) ? "failed" : "broke", error };
}
