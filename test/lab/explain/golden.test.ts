// Explanations of the stored runs in traces/, word for word. The expected text is in golden/; `npm run golden` rewrites
// it.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { explainRun } from "../../../src/cli/lab/trace/explained.ts";
import {
  changesAt,
  headline,
  narrate,
  notableMoments,
  plainText,
  type Question,
  why,
} from "../../../src/lab/explain/index.ts";
import { assertGolden } from "../../support/golden.ts";
import { lineOf, recordingOf, storedEvents } from "./recordings.ts";

const recording = recordingOf(await storedEvents("elections"));
const at = (seconds: number): number => recording.eventAt(seconds * 1000);
/** The event at which n3 becomes the leader of term 6. */
const won = recording.transitions.last("n3", at(8.159), ({ after, before }) => before.role !== after.role)?.event ?? 0;

function golden(name: string, text: string): void {
  assertGolden(path.join(import.meta.dirname, "golden", `${name}.txt`), `${text}\n`);
}

/** Each key is a comment that tells the reviewer what the lines below it are about. */
function sections(linesByComment: Readonly<Record<string, readonly string[]>>): string {
  return Object.entries(linesByComment)
    .map(([comment, lines]) => [`# ${comment}`, ...lines].join("\n"))
    .join("\n\n");
}

function headlineAt(event: number): readonly string[] {
  const { title, detail = [] } = headline(recording, event);
  return [plainText(title), plainText(detail)];
}

function answer(question: Question): readonly string[] {
  const explanation = why(recording, question);
  assert.ok(explanation, JSON.stringify(question));
  const steps = explanation.steps.map((step) => lineOf(step) + (step.rule === undefined ? "" : ` (${step.rule})`));
  return [plainText(explanation.question), ...steps];
}

/** The first operation of a client after a time in ms. */
function operationOf(client: string, fromMs: number): Question {
  const found = recording.operations.all.find(({ invoked }) => invoked.client === client && invoked.at > fromMs);
  return { kind: "operation", operation: found?.invoked.operation ?? 0 };
}

test("the headline names the leader, and the members that it can and cannot reach", () => {
  const text = sections({
    "n3 has just won": headlineAt(won),
    "2.200 s: a follower has lost its link to the leader": headlineAt(at(2.2)),
    "2.275 s: the leader is cut off": headlineAt(at(2.275)),
    "8.140 s: during a pre-vote": headlineAt(at(8.14)),
    "8.200 s: the old leader has an entry that was replaced": headlineAt(at(8.2)),
  });
  golden("headlines", text);
});

test("the narration, state changes and notable moments of a trace match the golden file", () => {
  const lines = narrate(recording, { from: at(8.13) + 1, to: at(8.17) }).filter(({ isMinor }) => isMinor !== true);
  const text = sections({
    "the election for term 6": lines.map(lineOf),
    "changes when n3 wins": changesAt(recording, won).map(plainText),
    "notable moments of the whole run": notableMoments(recording).map(lineOf),
  });
  golden("narration", text);
});

test("explanations of roles, entries, operations and lost messages match the golden file", () => {
  const lost = recording.messages.ended.values[recording.messages.rowOf(4572) ?? 0] ?? 0;
  const text = sections({
    "a new leader": answer({ kind: "role", replica: "n3", event: won }),
    "a follower before the first election": answer({ kind: "role", replica: "n2", event: at(0.05) }),
    "a follower during an election": answer({ kind: "role", replica: "n2", event: at(8.157) }),
    "a committed entry": answer({ kind: "entry", replica: "n1", index: 52, event: won }),
    "a replaced entry": answer({ kind: "entry", replica: "n5", index: 53, event: at(8.2) }),
    "a read": answer(operationOf("c3", 7420)),
    "a write at an isolated leader": answer(operationOf("c5", 7600)),
    "a message to an isolated member": answer({ kind: "event", event: lost }),
  });
  golden("why", text);
});

test("the explanation of an election links to its vote messages", () => {
  const [votes] = why(recording, { kind: "role", replica: "n3", event: won })?.steps ?? [];
  assert.deepEqual(
    votes?.messages?.map((row) => recording.sendOf(row)?.from),
    ["n1", "n2"],
  );
});

for (const name of ["stale-read", "lost-entry"]) {
  test(`the explanation of an injected bug matches the golden file: ${name}`, async () => {
    golden(name, explainRun(recordingOf(await storedEvents(name))).text);
  });
}
