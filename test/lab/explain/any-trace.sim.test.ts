// Tests that any trace, even a partial one, can be explained without exceptions or malformed text.
//
// Set KEELSON_SEED to choose the first seed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import {
  changesAt,
  eventText,
  headline,
  narrate,
  notableMoments,
  type Phrase,
  plainText,
  type Recording,
  story,
  why,
} from "../../../src/lab/explain/index.ts";
import { eventsOfSeed, recordingOf } from "./recordings.ts";

const firstSeed = Number(process.env["KEELSON_SEED"] ?? 1);
const SAMPLES = 12;

for (const [system, seeds] of [["core", 50] as const, ["members", 25] as const]) {
  test(`${system}: random events of ${seeds} seeds can be explained, even in partial traces`, () => {
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
      const events = eventsOfSeed(String(seed), system);
      const [run, ...others] = events;
      assert.ok(run);
      const prng = new Prng(`moments of ${seed}`);
      const context = `seed ${seed}; KEELSON_SEED=${seed}`;
      explainAll(recordingOf(events), prng, context);
      explainAll(recordingOf([run, ...others.slice(others.length >> 1)]), prng, `${context}, second half`);
      explainAll(recordingOf(others.slice(others.length >> 1)), prng, `${context}, second half without its run event`);
    }
  });
}

test("the explanation functions accept an empty trace", () => {
  const empty = recordingOf([]);
  assert.equal(plainText(headline(empty, 0).title), "Nothing has happened yet.");
  assert.deepEqual([narrate(empty, { from: 1, to: 9 }), changesAt(empty, 1), notableMoments(empty)], [[], [], []]);
  assert.equal(story(empty), undefined);
  assert.equal(why(empty, { kind: "event", event: 1 }), undefined);
});

function explainAll(recording: Recording, prng: Prng, context: string): void {
  const phrases: Phrase[] = notableMoments(recording).map(({ text }) => text);
  const told = story(recording);
  if (told !== undefined) phrases.push(told.title, ...told.steps.map(({ text }) => text));
  const { eventCount, replicas, operations } = recording;
  for (let sample = 0; sample < SAMPLES; sample++) {
    const event = prng.integer({ from: 1, to: eventCount });
    const { title, detail } = headline(recording, event);
    phrases.push(title, ...(detail ? [detail] : []), eventText(recording, event), ...changesAt(recording, event));
    phrases.push(...narrate(recording, { from: event, to: event + 500 }).map(({ text }) => text));
    const replica = prng.pick(replicas);
    const index = recording.stateAfter(event).replicas[replica]?.log?.entries.at(-1)?.index ?? 1;
    const questions = [
      { kind: "event", event } as const,
      { kind: "role", replica, event } as const,
      { kind: "entry", replica, index, event } as const,
      ...(operations.all.length === 0
        ? []
        : [{ kind: "operation", operation: prng.pick(operations.all).invoked.operation } as const]),
    ];
    for (const question of questions) {
      const { steps = [] } = why(recording, question) ?? {};
      phrases.push(...steps.map(({ text }) => text));
    }
  }
  for (const phrase of phrases) {
    const text = plainText(phrase);
    assert.ok(text !== "" && !/undefined|NaN|\[object|Infinity/.test(text), `${context}: ${text}`);
  }
}
