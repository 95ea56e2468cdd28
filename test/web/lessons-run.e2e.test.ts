// A lesson in progress, on the page's model and the real simulator, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SteppedRun } from "../../src/lab/simulator/index.ts";
import type { TraceEvent } from "../../src/lab/trace/index.ts";
import { LessonRun, lessons } from "../../web/playground/lessons/index.ts";
import { formatLink, readLink } from "../../web/playground/link.ts";
import { Playground } from "../../web/playground/playground.ts";

const [election] = lessons;

/** Creates a playground with a synchronous simulator in place of the web worker. */
function newPlayground(): Playground {
  const events: TraceEvent[] = [];
  let simulated: SteppedRun | undefined;
  const playground: Playground = new Playground(
    {
      command(order) {
        if (order.type === "run") simulated = new SteppedRun(order.scenario, (event) => events.push(event));
        else if (order.type !== "continue") assert.fail(`unexpected order ${order.type}`);
        simulated?.runTo(order.untilMs);
        playground.onWorkerEvent({
          type: "events",
          run: order.run,
          events: events.splice(0),
          readings: [],
          reachedMs: order.untilMs,
        });
      },
    },
    () => undefined,
  );
  return playground;
}

/** Plays until the playground pauses, and returns the captions that it showed. */
function playOut(playground: Playground): readonly string[] {
  const captions = new Set<string>();
  for (let frame = 0; playground.isPlaying; frame++) {
    assert.ok(frame < 300, "still playing after 30 s");
    const run = LessonRun.of(playground);
    if (run?.phase === "story") captions.add(run.caption?.text ?? "no caption");
    playground.advance(100);
  }
  return [...captions];
}

/** Opens the playground's link in a new playground. */
async function reload(playground: Playground): Promise<{ readonly playground: Playground; readonly run: LessonRun }> {
  const { plan, at } = playground;
  const place = await readLink(await formatLink({ plan, at, progress: LessonRun.of(playground)?.progress }, "0.2.0"));
  assert.ok(place.progress !== undefined, "the link has lost the lesson");
  const reloaded = newPlayground();
  const run = LessonRun.resume(reloaded, place.progress, place);
  playOut(reloaded);
  return { playground: reloaded, run };
}

for (const lesson of lessons) {
  test(`the ${lesson.name} lesson shows each caption, and pauses at each question and outcome`, () => {
    const playground = newPlayground();
    const run = LessonRun.begin(playground, lesson);
    for (const [index, { story, at, until }] of lesson.questions.entries()) {
      if (index > 0) run.nextQuestion();
      const captions = story.map(({ text }) => text);
      assert.deepEqual([playOut(playground), run.phase, playground.at], [captions, "question", at]);
      run.answer(0);
      assert.equal(run.phase, "outcome");
      assert.deepEqual([playOut(playground), run.phase, playground.at], [[], "explanation", until]);
      run.replay();
      assert.deepEqual([playOut(playground), run.phase, playground.at], [captions, "explanation", until]);
      assert.equal(run.hasOpenQuestion, index < lesson.questions.length - 1);
    }
  });
}

test("no playback control can move past an unanswered lesson question", () => {
  const playground = newPlayground();
  const run = LessonRun.begin(playground, election);
  const controls = [
    () => playground.goTo(3000),
    () => playground.step(1),
    () => playground.seek("election", 1),
    () => playground.seek("violation", 1),
    () => playground.togglePlay(),
    () => run.skip(),
  ];
  for (const control of controls) {
    control();
    playOut(playground);
    assert.deepEqual([playground.at, playground.notice], [run.question.at, undefined], String(control));
  }
  run.end();
  playground.goTo(3000);
  assert.deepEqual([playground.at, playground.isFutureHidden], [3000, false]);
});

test("a lesson's explanation remains visible while the user steps backwards", () => {
  const playground = newPlayground();
  const run = LessonRun.begin(playground, election);
  run.skip();
  run.answer(0);
  run.skip();
  playground.step(-1);
  assert.ok(playground.at < run.question.until);
  assert.equal(run.phase, "explanation");
});

test("a lesson ignores answers after the run is changed, and can return to the question", () => {
  const playground = newPlayground();
  const run = LessonRun.begin(playground, election);
  playOut(playground);
  const crash = { verb: "crash", args: ["a3"], at: playground.at } as const;
  playground.act(crash);
  run.answer(run.question.correct);
  assert.deepEqual([run.phase, run.changes, run.progress.answer], ["left", ["crash a3"], undefined]);
  playground.goTo(2000);
  assert.equal(playground.at, 2000);
  playground.undo(crash);
  assert.deepEqual([run.phase, playground.at], ["question", run.question.at]);
  playground.act(crash);
  run.goBack();
  assert.deepEqual([LessonRun.of(playground)?.phase, playground.plan.acts], ["question", election.plan.acts]);
});

test("reloading a lesson preserves the question, the answer and the user's changes", async () => {
  const figure8 = lessons.find(({ name }) => name === "figure-8");
  assert.ok(figure8 !== undefined);
  const playground = newPlayground();
  const run = LessonRun.begin(playground, figure8);
  run.nextQuestion();
  playOut(playground);
  const asked = await reload(playground);
  assert.deepEqual([asked.run.phase, asked.run.question], ["question", figure8.questions[1]]);

  run.answer(2);
  playOut(playground);
  const answered = await reload(playground);
  assert.deepEqual([answered.run.phase, answered.run.progress.answer], ["explanation", 2]);

  playground.undo(figure8.plan.acts.find(({ verb }) => verb === "put") ?? assert.fail());
  const changed = await reload(playground);
  assert.deepEqual([changed.run.phase, changed.run.changes], ["left", ["undo put k0=fig"]]);
  assert.equal(changed.playground.at, playground.at);
});

test("lesson links from earlier versions still open, and unknown parameters are reported", async () => {
  for (const name of ["election", "split-vote", "log-repair", "figure-8", "stale-read", "fencing"]) {
    const { progress, plan, unrecognized } = await readLink(`#lesson=${name}`);
    assert.deepEqual(
      [progress?.lesson.name, progress?.question, plan, unrecognized],
      [name, 0, progress?.lesson.plan, []],
    );
  }
  assert.deepEqual((await readLink("#lesson=paxos")).unrecognized, ["lesson=paxos"]);
  assert.deepEqual((await readLink("#lesson=election&question=3&answer=0")).unrecognized, ["question=3", "answer=0"]);
});
