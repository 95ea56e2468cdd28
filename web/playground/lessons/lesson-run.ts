// A lesson in progress. It plays the story up to a question, holds time there until the visitor answers, and then plays
// the outcome. A lesson's texts are true of its own run only. As soon as the playground shows another run, the phase is
// "left", and no text or answer applies.

import { type Plan, planKey } from "../plan.ts";
import type { Guide, Playground } from "../playground.ts";
import { describeAction, formatAction, type UserAction } from "../user-actions.ts";
import type { Caption, Lesson, LessonQuestion } from "./lesson.ts";

/** The part of a lesson's state that a link keeps. */
export interface Progress {
  readonly lesson: Lesson;
  /** An index into the lesson's questions. */
  readonly question: number;
  /** An index into that question's answers. */
  readonly answer?: number | undefined;
}

export type Phase = "story" | "question" | "outcome" | "explanation" | "left";

/** A caption stays long enough to read it and then look at the stage, in real time. */
const CAPTION_MS = 1500;
const CHARACTER_MS = 45;
/** An outcome plays at 1/20 speed, but within these bounds of real time. */
const OUTCOME = { slowdown: 20, msMin: 2000, msMax: 6000 };

export class LessonRun implements Guide {
  readonly #playground: Playground;
  readonly #key: string;
  #progress: Progress;
  /** The outcome has been shown to its end. The explanation then stays while the visitor steps back. */
  #isExplained = false;

  private constructor(playground: Playground, progress: Progress) {
    this.#playground = playground;
    this.#key = planKey(progress.lesson.plan);
    this.#progress = progress;
  }

  static of({ guide }: Playground): LessonRun | undefined {
    return guide instanceof LessonRun ? guide : undefined;
  }

  static begin(playground: Playground, lesson: Lesson): LessonRun {
    return LessonRun.resume(playground, { lesson, question: 0 }, { plan: lesson.plan, at: 0 });
  }

  /** Continues a lesson in the given run, which the visitor may have changed. */
  static resume(
    playground: Playground,
    progress: Progress,
    { plan, at }: { readonly plan: Plan; readonly at: number },
  ): LessonRun {
    const run = new LessonRun(playground, progress);
    const isOwnRun = planKey(plan) === run.#key;
    playground.setGuide(run);
    playground.isPlaying = isOwnRun;
    playground.open(plan, isOwnRun ? Math.max(at, run.#startMs) : at);
    return run;
  }

  get progress(): Progress {
    return this.#progress;
  }

  get question(): LessonQuestion {
    const { lesson, question } = this.#progress;
    return lesson.questions[question] ?? lesson.questions[0];
  }

  get phase(): Phase {
    if (this.#hasLeft) return "left";
    if (this.#isExplained) return "explanation";
    if (this.#playground.at < this.question.at) return "story";
    return this.#progress.answer === undefined ? "question" : "outcome";
  }

  /** The caption of the displayed moment; undefined before this question's story. */
  get caption(): Caption | undefined {
    return this.question.story.findLast(({ at }) => at <= this.#playground.at);
  }

  get storySoFar(): readonly Caption[] {
    return this.question.story.filter(({ at }) => at <= this.#playground.at);
  }

  get isLastQuestion(): boolean {
    return this.#progress.question === this.#progress.lesson.questions.length - 1;
  }

  /** This question or a later one is unanswered. Even the outcome of one question can give the next one away. */
  get hasOpenQuestion(): boolean {
    return !this.#hasLeft && (this.#progress.answer === undefined || !this.isLastQuestion);
  }

  /** The visitor's changes to the lesson's acts: "crash a3", "undo heal". */
  get changes(): readonly string[] {
    const [original, shown] = [this.#progress.lesson.plan.acts, this.#playground.plan.acts];
    return [
      ...without(shown, original).map(describeAction),
      ...without(original, shown).map((act) => `undo ${describeAction(act)}`),
    ];
  }

  get horizonMs(): number {
    if (this.#hasLeft) return Number.POSITIVE_INFINITY;
    return this.#progress.answer === undefined ? this.question.at : this.question.until;
  }

  momentAfter(realMs: number): number | undefined {
    if (this.#hasLeft) return undefined;
    const { at } = this.#playground;
    const { story, at: questionAt, until } = this.question;
    if (at >= questionAt) {
      const lastsMs = Math.min(OUTCOME.msMax, Math.max(OUTCOME.msMin, (until - questionAt) * OUTCOME.slowdown));
      return at + ((until - questionAt) * realMs) / lastsMs;
    }
    const { caption } = this;
    if (caption === undefined) return undefined;
    const end = story.find((next) => next.at > at)?.at ?? questionAt;
    const lastsMs = CAPTION_MS + CHARACTER_MS * caption.text.length;
    return Math.min(end, at + ((end - caption.at) * realMs) / lastsMs);
  }

  onHorizonReached(): void {
    if (this.#progress.answer !== undefined) this.#isExplained = true;
  }

  /** Skips the rest of the story or of the outcome. */
  skip(): void {
    this.#playFrom(this.horizonMs);
  }

  /** Plays this question's story again, and its outcome if it is answered. */
  replay(): void {
    this.#isExplained = false;
    this.#playFrom(this.#startMs);
  }

  answer(answer: number): void {
    if (this.phase !== "question") return;
    this.#progress = { ...this.#progress, answer };
    this.#playFrom(this.question.at);
  }

  nextQuestion(): void {
    const { lesson, question } = this.#progress;
    this.#progress = { lesson, question: question + 1 };
    this.replay();
  }

  /** Discards the visitor's changes, and shows the lesson's own run at the current question. */
  goBack(): void {
    const { plan } = this.#progress.lesson;
    LessonRun.resume(this.#playground, this.#progress, { plan, at: this.question.at });
  }

  /** Starts another lesson in place of this one. */
  continueWith(lesson: Lesson): void {
    LessonRun.begin(this.#playground, lesson);
  }

  /** Ends the lesson, and lets the user explore the displayed run. */
  end(): void {
    this.#playground.setGuide(undefined);
  }

  get #hasLeft(): boolean {
    return planKey(this.#playground.plan) !== this.#key;
  }

  get #startMs(): number {
    return this.question.story[0]?.at ?? this.question.at;
  }

  #playFrom(ms: number): void {
    this.#playground.isPlaying = true;
    this.#playground.goTo(ms);
  }
}

function without(acts: readonly UserAction[], others: readonly UserAction[]): readonly UserAction[] {
  const known = new Set(others.map(formatAction));
  return acts.filter((act) => !known.has(formatAction(act)));
}
