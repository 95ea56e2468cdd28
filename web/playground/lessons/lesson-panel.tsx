// A lesson's headline and side panel. They replace the playground's own, whose sentences would give the answers away.
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { type LessonRun, lessons } from "./index.ts";

interface LessonProps {
  readonly run: LessonRun;
}

export function LessonHeadline({ run, notice }: LessonProps & { readonly notice: string | undefined }): JSX.Element {
  const { lesson, question } = run.progress;
  return (
    <header class="lesson-headline">
      <p class="second">
        Lesson {lessons.indexOf(lesson) + 1} of {lessons.length}: {lesson.title}
        <span class="quiet">
          {" · "}Question {question + 1} of {lesson.questions.length}
        </span>
      </p>
      <SkipOrReplay run={run} />
      <button type="button" class="button plain" aria-label="Leave the lesson" onClick={() => run.end()}>
        Leave
      </button>
      <h1 aria-live="polite">{titleOf(run)}</h1>
      {notice !== undefined && <p class="second">{notice}</p>}
    </header>
  );
}

/** This button is outside the panel, where a late click could hit an answer that has just appeared. */
function SkipOrReplay({ run }: LessonProps): JSX.Element | null {
  const { phase, question } = run;
  if (phase === "left" || (phase === "question" && question.story.length === 0)) return null;
  return phase === "story" || phase === "outcome" ? (
    <button type="button" class="button" onClick={() => run.skip()}>
      Skip<span class="more"> to the {run.progress.answer === undefined ? "question" : "answer"}</span>
    </button>
  ) : (
    <button type="button" class="button plain" onClick={() => run.replay()}>
      Replay
    </button>
  );
}

function titleOf({ phase, caption, question, progress }: LessonRun): string {
  if (phase === "left") return "This run has left the lesson.";
  return phase === "story" ? (caption?.text ?? progress.lesson.title) : question.question;
}

export function LessonPanel({ run }: LessonProps): JSX.Element {
  const { phase, storySoFar } = run;
  const panel = useRef<HTMLElement>(null);
  // The panel takes the focus when it waits for the visitor, unless the visitor is working on the stage or the time
  // axis.
  useLayoutEffect(() => {
    if (phase === "story" || phase === "outcome" || document.activeElement?.closest(".scene, .timeline")) return;
    panel.current?.focus({ preventScroll: true });
  }, [run, phase]);
  return (
    <aside class="panel lesson" aria-label="Lesson">
      <section class="lesson-task" ref={panel} tabIndex={-1}>
        {phase === "left" ? <ReturnToLesson run={run} /> : phase !== "story" && <Answers run={run} />}
      </section>
      {phase !== "left" && storySoFar.length > 0 && (
        <section class="lesson-story">
          <h2>The story so far</h2>
          <ol>
            {storySoFar.map(({ at, text }) => (
              <li key={at}>{text}</li>
            ))}
          </ol>
        </section>
      )}
    </aside>
  );
}

function Answers({ run }: LessonProps): JSX.Element {
  const { phase, question } = run;
  const { answer } = run.progress;
  const isExplained = phase === "explanation";
  return (
    <>
      <div class="lesson-answers">
        {question.answers.map((text, index) => (
          <button
            key={text}
            type="button"
            class="button"
            disabled={answer !== undefined}
            aria-pressed={index === answer}
            data-is-correct={(isExplained && index === question.correct) || undefined}
            onClick={() => run.answer(index)}
          >
            {text}
          </button>
        ))}
      </div>
      <div aria-live="polite">
        {phase === "outcome" && <p>Watch what happens.</p>}
        {isExplained && (
          <p>
            <strong>
              {answer === question.correct ? "Correct." : `The answer is “${question.answers[question.correct]}”.`}
            </strong>{" "}
            {question.reason} <span class="quiet">{question.rule}</span>
          </p>
        )}
      </div>
      {isExplained && (
        <div class="lesson-steps">
          <NextStepButtons run={run} />
        </div>
      )}
    </>
  );
}

function NextStepButtons({ run }: LessonProps): JSX.Element {
  const next = lessons[lessons.indexOf(run.progress.lesson) + 1];
  if (!run.isLastQuestion) {
    return (
      <button type="button" class="button main" onClick={() => run.nextQuestion()}>
        Next question
      </button>
    );
  }
  return (
    <>
      {next === undefined ? (
        <p>That was the last lesson.</p>
      ) : (
        <button type="button" class="button main" onClick={() => run.continueWith(next)}>
          Next lesson
        </button>
      )}
      <button type="button" class="button" onClick={() => run.end()}>
        Explore this run
      </button>
    </>
  );
}

function ReturnToLesson({ run }: LessonProps): JSX.Element {
  const { changes } = run;
  return (
    <>
      <p>
        {changes.length > 0 && <strong>You changed the run: {changes.join(", ")}. </strong>}
        The lesson's questions and answers describe the original run, and may not hold for this one.
      </p>
      <div class="lesson-steps">
        <button type="button" class="button main" onClick={() => run.goBack()}>
          Back to the lesson
        </button>
        <button type="button" class="button" onClick={() => run.end()}>
          Keep this run
        </button>
      </div>
    </>
  );
}
