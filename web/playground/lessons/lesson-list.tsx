// The entry points to the lessons: the welcome panel, and the list of all lessons.
import type { JSX } from "preact";
import type { Playground } from "../playground.ts";
import { LessonRun, lessons } from "./index.ts";

export function Welcome({
  playground,
  showAll,
}: {
  readonly playground: Playground;
  readonly showAll: () => void;
}): JSX.Element {
  const [first] = lessons;
  return (
    <section class="welcome">
      <h2>This is Raft, running live</h2>
      <p>
        Raft lets {playground.plan.size} servers agree on one log, even when some of them fail. A background client
        writes k0 and k1. Crash a server or cut a link, or learn Raft step by step.
      </p>
      <button type="button" class="button main" onClick={() => LessonRun.begin(playground, first)}>
        Start lesson 1: {first.title}
      </button>
      <button type="button" class="button plain" onClick={showAll}>
        All {lessons.length} lessons
      </button>
    </section>
  );
}

export function LessonList({
  playground,
  close,
}: {
  readonly playground: Playground;
  readonly close: () => void;
}): JSX.Element {
  return (
    <section class="lesson-list">
      <h2>Lessons</h2>
      <p class="quiet">Each lesson plays a short scenario, and asks what happens next.</p>
      <ol>
        {lessons.map((lesson, index) => (
          <li key={lesson.name}>
            <button type="button" onClick={() => LessonRun.begin(playground, lesson)}>
              <span class="quiet">{index + 1}</span> {lesson.title}
            </button>
          </li>
        ))}
      </ol>
      <button type="button" class="button" onClick={close}>
        Close
      </button>
    </section>
  );
}
