// Checks each lesson's statements against the trace of its run. The assertions follow the order of the lesson's text.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Recording } from "../../src/lab/explain/index.ts";
import { SteppedRun } from "../../src/lab/simulator/index.ts";
import type { TracedReplica, TraceEvent } from "../../src/lab/trace/index.ts";
import { type Lesson, lessons } from "../../web/playground/lessons/index.ts";
import { scenarioFor } from "../../web/playground/plan.ts";

/** A lesson's run up to a moment. */
class Past {
  readonly #members: readonly (readonly [string, TracedReplica])[];
  readonly #events: readonly TraceEvent[];

  constructor(recording: Recording, ms: number) {
    const last = recording.eventAt(ms);
    this.#members = Object.entries(recording.stateAfter(last).replicas).toSorted(([a], [b]) => a.localeCompare(b));
    this.#events = Array.from({ length: last }, (_, index) => recording.event(index + 1));
  }

  member(name: string): TracedReplica | undefined {
    return this.#members.find(([id]) => id === name)?.[1];
  }

  /** "a3 in term 1" for each running member with this role. */
  withRole(role: string): readonly string[] {
    const members = this.#members.filter(([, view]) => view.status === "up" && view.role === role);
    return members.map(([id, { term }]) => `${id} in term ${term}`);
  }

  get votes(): string {
    return this.#members.map(([, { votedFor }]) => votedFor ?? "-").join(" ");
  }

  /** The members with an entry on disk: "put k0=fig", or "term 2" for the first entry of that term. */
  holders(name: string): string {
    return this.#having(name, (view) => view.durable?.lastIndex);
  }

  /** The members that know an entry to be committed. */
  committers(name: string): string {
    return this.#having(name, (view) => view.commitIndex);
  }

  /** The clients' results so far, in order. */
  get results(): readonly unknown[] {
    return this.#events.flatMap((event) => (event.type === "client-return" ? [event.value ?? event.outcome] : []));
  }

  get remarks(): readonly string[] {
    return this.#events.flatMap((event) => (event.type === "annotation" ? [event.text] : []));
  }

  /** "a3>a1 granted" for each message of a type that was sent, or delivered, since a moment. */
  messages(type: string, how: "send" | "deliver", sinceMs = 0): readonly string[] {
    const ids = new Set(this.#events.flatMap((event) => (event.type === how && event.at >= sinceMs ? [event.id] : [])));
    return this.#events.flatMap((event) =>
      event.type === "send" && event.message === type && ids.has(event.id)
        ? [`${event.from}>${event.to} ${event.summary}`]
        : [],
    );
  }

  #having(name: string, lastIndexOf: (view: TracedReplica) => number | undefined): string {
    const has = (view: TracedReplica) =>
      view.log?.entries.some(
        ({ index, term, kind, text }) =>
          index <= (lastIndexOf(view) ?? 0) && (kind === "noop" ? `term ${term}` : text)?.endsWith(name),
      );
    return this.#members.flatMap(([id, view]) => (has(view) ? [id] : [])).join(" ");
  }
}

/** The state of the run at each stage of one question. */
interface Moments {
  /** The end of each caption. */
  readonly told: readonly Past[];
  readonly asked: Past;
  readonly explained: Past;
  /** The answer that the lesson accepts. */
  readonly answer: string | undefined;
}

const ALL = "a1 a2 a3 a4 a5";
const links = (messages: readonly string[]) => messages.map((message) => message.split(" ")[0]).join(" ");

const proofs: Readonly<Record<string, (first: Moments, second: Moments) => void>> = {
  election(first, second) {
    assert.equal(first.asked.withRole("follower").length, 5);
    assert.equal(first.answer, "It asks the others for votes");
    assert.equal(links(first.explained.messages("PreVote", "send")), "a3>a1 a3>a2 a3>a4 a3>a5");
    assert.equal(links(first.explained.messages("RequestVote", "send")), "a3>a1 a3>a2 a3>a4 a3>a5");
    assert.deepEqual(first.explained.withRole("candidate"), ["a3 in term 1"]);

    assert.equal(second.asked.votes, "- - a3 - -");
    assert.equal(second.answer, "Two more");
    assert.deepEqual(second.explained.withRole("leader"), ["a3 in term 1"]);
    assert.equal(links(second.explained.messages("RequestVoteResponse", "deliver")), "a1>a3 a2>a3");
  },
  "split-vote"(first, second) {
    assert.equal(first.told[0]?.withRole("follower").length, 4);
    assert.deepEqual(first.asked.withRole("candidate"), ["a1 in term 1", "a2 in term 1"]);
    assert.equal(first.asked.votes, "a1 a2 - -");
    assert.equal(first.answer, "Neither");
    assert.equal(first.explained.votes, "a1 a2 a1 a2");
    const counted = first.explained
      .messages("RequestVoteResponse", "deliver")
      .filter((text) => text.endsWith("granted"));
    assert.equal(links(counted), "a3>a1 a4>a2");
    assert.equal(first.explained.withRole("candidate").length, 2);

    assert.equal(second.answer, "A timer starts a new term");
    assert.match(links(second.explained.messages("PreVote", "send", 400)), /^(a3>a\d ){3}(a4>a\d ?){3}$/);
    assert.equal(second.explained.votes, "a3 a3 a3 a4");
    assert.deepEqual(second.explained.withRole("leader"), ["a3 in term 2"]);
  },
  "log-repair"(first, second) {
    assert.deepEqual([first.told[0]?.committers("k0=fig"), first.told[0]?.results], [ALL, ["ok"]]);
    assert.equal(first.asked.holders("k0=kiwi"), "");
    assert.equal(first.answer, "No, it keeps the client waiting");
    assert.deepEqual(first.explained.withRole("leader"), ["a3 in term 1"]);
    assert.deepEqual([first.explained.holders("k0=kiwi"), first.explained.results], ["a1 a3", ["ok"]]);

    assert.equal(second.told[0]?.holders("k1=plum"), "a1 a3");
    assert.deepEqual(second.told[1]?.withRole("leader"), ["a5 in term 2"]);
    assert.equal(second.asked.committers("k0=lime"), "a2 a4 a5");
    assert.equal(second.answer, "They are replaced");
    for (const entry of ["k0=kiwi", "k1=plum"]) {
      assert.deepEqual([second.asked.holders(entry), second.explained.holders(entry)], ["a1 a3", ""]);
    }
    assert.equal(second.explained.committers("k0=lime"), ALL);
    assert.deepEqual(second.explained.results, ["ok", "ok", "unknown", "unknown"]);
  },
  "figure-8"(first, second) {
    assert.deepEqual([first.told[0]?.holders("k0=fig"), first.told[0]?.member("a1")?.status], ["a1 a2", "dead"]);
    assert.deepEqual([first.told[1]?.holders("term 2"), first.told[1]?.member("a5")?.status], ["a5", "dead"]);
    assert.deepEqual(first.told[2]?.withRole("leader"), ["a1 in term 3"]);
    assert.equal(first.asked.holders("k0=fig"), "a1 a2 a3 a4");
    const acknowledgements = (past: Past) =>
      links(past.messages("AppendEntriesResponse", "deliver", 2900).filter((text) => text.endsWith("holds up to 9")));
    assert.equal(acknowledgements(first.asked), "");
    assert.equal(first.answer, "No, a majority isn't enough here");
    assert.equal(acknowledgements(first.explained), "a3>a1 a4>a1");
    assert.deepEqual([first.explained.committers("k0=fig"), first.explained.holders("term 3")], ["", "a1 a2"]);

    assert.deepEqual([second.asked.member("a1")?.status, second.asked.member("a5")?.status], ["dead", "up"]);
    assert.deepEqual([second.asked.holders("term 2"), second.asked.holders("term 3")], ["a5", "a1 a2"]);
    assert.equal(second.answer, "Yes, a3 and a4 would vote for it");
    assert.match(second.explained.votes, /^a1 (?!a5)\S+ a5 a5 a5$/);
    assert.deepEqual(second.explained.withRole("leader"), ["a5 in term 4"]);
    assert.equal(second.explained.holders("k0=fig"), "a1");
  },
  "stale-read"(first, second) {
    assert.equal(first.told[0]?.committers("k0=fig"), ALL);
    assert.equal(first.told[1]?.member("a3")?.status, "paused");
    assert.deepEqual(first.told[1]?.withRole("leader"), ["a5 in term 2"]);
    assert.equal(first.told[2]?.committers("k0=lime"), "a1 a2 a4 a5");
    assert.deepEqual(first.asked.withRole("leader"), ["a3 in term 1", "a5 in term 2"]);
    assert.equal(first.answer, "It contacts the others first");
    assert.match(links(first.explained.messages("AppendEntries", "send", 2130)), /^a3>a1 a3>a2 a3>a4 a3>a5/);

    assert.deepEqual(second.asked.results, ["ok", "ok"]);
    assert.equal(second.answer, "lime, from another member");
    assert.deepEqual(second.explained.withRole("leader"), ["a5 in term 2"]);
    assert.equal(links(second.explained.messages("ClientResponse", "send", 2130)), "a4>c3");
    assert.equal(links(second.explained.messages("ReadIndexRequest", "send", 2130)), "a4>a5");
    assert.deepEqual(second.explained.results, ["ok", "ok", "lime"]);
  },
  fencing(first, second) {
    assert.equal(first.told[0]?.committers("lease-grant 1"), ALL);
    assert.ok(first.asked.remarks.includes("lease 1 gets job at revision 2"));
    assert.equal(first.answer, "It becomes free");
    assert.equal(first.explained.committers("lease-revoke 1"), ALL);
    assert.ok(first.explained.remarks.includes("w1 sees no job"));

    assert.ok(second.told[0]?.remarks.includes("lease 2 gets job at revision 4"));
    assert.deepEqual([second.asked.committers("file=new"), second.asked.holders("file=old")], [ALL, ""]);
    assert.equal(second.answer, "new");
    assert.equal(second.explained.committers("file=old"), ALL);
    assert.ok(second.explained.remarks.some((text) => text.startsWith("lease 1 may not write file=old")));
  },
};

for (const lesson of lessons) {
  test(`the text of the ${lesson.name} lesson matches its trace`, () => {
    const times = lesson.questions.flatMap(({ story, at, until }) => [...story.map((each) => each.at), at, until]);
    assert.deepEqual(
      times,
      times.toSorted((a, b) => a - b),
    );
    const [first, second, ...unproven] = momentsOf(lesson);
    const proof = proofs[lesson.name];
    assert.ok(proof && first && second && unproven.length === 0, "a question without a proof");
    proof(first, second);
  });
}

function momentsOf({ plan, questions }: Lesson): readonly Moments[] {
  const untilMs = Math.max(...questions.map(({ until }) => until)) + 50;
  const recording = new Recording();
  const run = new SteppedRun(scenarioFor(plan, untilMs), (event) => recording.add(event));
  run.runTo(untilMs);
  assert.equal(run.violation, undefined);
  return questions.map(({ story, at, until, answers, correct }) => ({
    told: story.map((_, index) => new Past(recording, (story[index + 1]?.at ?? at) - 1)),
    asked: new Past(recording, at),
    explained: new Past(recording, until),
    answer: answers[correct],
  }));
}
