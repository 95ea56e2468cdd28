// The page's model: a run that is simulated some seconds ahead, the displayed time, and the branches that the visitor's
// acts have created.
import { Recording } from "../../src/lab/explain/index.ts";
import type { RuleViolation, Scenario } from "../../src/lab/simulator/index.ts";
import { findAnomalies } from "./bugs/anomalies.ts";
import { demonstrationOf, lastStepTime } from "./bugs/demonstrations.ts";
import { findSeekTime, type SeekTarget, stepFrom } from "./navigation.ts";
import { DEFAULT_PLAN, type Plan, planKey, scenarioFor } from "./plan.ts";
import { type RejectedAction, rejectedActions } from "./rejected-actions.ts";
import { momentAt } from "./stage/moment.ts";
import { Readings } from "./stage/readings.ts";
import { type UserAction, withAction } from "./user-actions.ts";
import type { WorkerCommand, WorkerEvent } from "./worker-messages.ts";

/** The time axis: its minimum length, the part of the future that it shows, and its maximum length. */
const AXIS_MIN_MS = 4000;
const AXIS_FUTURE_MS = 900;
const AXIS_MAX_MS = 10_000;
/** The search for the next election or commit looks this far ahead. */
const SEARCH_MS = 30_000;
const SEARCH_STEP_MS = 2000;
/** The worker simulates this far ahead, to avoid one request per frame. */
const LOOKAHEAD_MS = 1000;
/** The maximum number of branches that are kept. */
const BRANCHES_MAX = 12;

/** A notice explains at most this many rejected acts. */
const REJECTIONS_SHOWN_MAX = 2;

/** The maximum real time for playing one part of a run with `playUntil`. */
const SEGMENT_REAL_MS_MAX = 7000;

/** Playback speeds up while the next event is further away than this. */
const QUIET_MS = 30;
const QUIET_SPEEDUP = 10;

export const SPEEDS = [1 / 100, 1 / 20, 1 / 5, 1] as const;

/** A run, as far as it has been simulated. */
interface Run {
  readonly number: number;
  readonly plan: Plan;
  readonly recording: Recording;
  readonly readings: Readings;
  rejected: readonly RejectedAction[];
  reachedMs: number;
  violation?: RuleViolation;
}

export interface Branch {
  readonly plan: Plan;
  /** The time that was last displayed in this branch. */
  readonly at: number;
  /** Its outcome when the visitor switched to another branch. */
  readonly outcome?: string | undefined;
}

/** The interface through which a lesson controls playback. */
export interface Guide {
  /** The latest virtual time that may be displayed. */
  readonly horizonMs: number;
  /** Returns the virtual time to show after playing for `realMs`, or undefined to use the selected speed. */
  momentAfter(realMs: number): number | undefined;
  /** Called when playback reaches `horizonMs`. */
  onHorizonReached(): void;
}

/** The interface to the simulation worker. Tests replace it. */
export interface Simulator {
  command(order: WorkerCommand): void;
}

export class Playground {
  plan: Plan = DEFAULT_PLAN;
  /** The displayed time, in virtual ms. */
  at = 0;
  isPlaying = false;
  speed: number = 1 / 20;
  /** Set while `playUntil` plays a part of the run. Playback stops at `until`. */
  #segment: { readonly until: number; readonly speed: number } | undefined;
  branches: readonly Branch[] = [];
  guide: Guide | undefined;
  /** A transient message for the visitor. */
  notice: string | undefined;
  readonly #simulator: Simulator;
  readonly #onChange: () => void;
  #displayedRun: Run = {
    number: 0,
    plan: DEFAULT_PLAN,
    recording: new Recording(),
    readings: new Readings(),
    rejected: [],
    reachedMs: 0,
  };
  /** The run that replaces the displayed one once it has caught up. */
  #pendingRun: Run | undefined;
  #runCount = 0;
  /** The rejected acts that the visitor has been told about. */
  #announced: ReadonlySet<UserAction> = new Set();
  #axisMs = AXIS_MIN_MS;
  #requestedUntilMs = 0;
  #pendingSeek: { readonly goal: SeekTarget; readonly limitMs: number } | undefined;

  constructor(simulator: Simulator, onChange: () => void) {
    this.#simulator = simulator;
    this.#onChange = onChange;
  }

  get recording(): Recording {
    return this.#displayedRun.recording;
  }

  get readings(): Readings {
    return this.#displayedRun.readings;
  }

  /** The acts of the displayed run that were not carried out. */
  get rejected(): readonly RejectedAction[] {
    return this.#displayedRun.rejected;
  }

  /** The time up to which the displayed run has been simulated. */
  get reachedMs(): number {
    return this.#displayedRun.reachedMs;
  }

  /** The broken rule that ended the shown run. */
  get violation(): RuleViolation | undefined {
    return this.#displayedRun.violation;
  }

  /** A lesson asks what will happen, so only the past is shown. */
  get isFutureHidden(): boolean {
    return this.guide !== undefined;
  }

  /** The progress of a simulation that the page is waiting for; undefined if it isn't waiting. */
  get simulatingMs(): number | undefined {
    if (this.#pendingRun !== undefined) return this.#pendingRun.reachedMs;
    return this.#pendingSeek === undefined ? undefined : this.#displayedRun.reachedMs;
  }

  /** The part of the run on the time axis. */
  get axisRange(): { readonly from: number; readonly to: number } {
    const to = Math.max(this.#axisMs, this.at + AXIS_FUTURE_MS);
    return { from: Math.max(0, to - AXIS_MAX_MS), to };
  }

  /** Displays a run at the given time. The previous run stays in the list of branches. */
  open(plan: Plan, at: number): void {
    this.plan = plan;
    this.at = Math.min(at, this.#horizonMs);
    this.#pendingSeek = undefined;
    this.#segment = undefined;
    this.notice = undefined;
    // A demonstration is short, so scale the time axis to fit it.
    const demonstration = demonstrationOf(plan);
    this.#axisMs = demonstration === undefined ? AXIS_MIN_MS : lastStepTime(demonstration, false) + AXIS_FUTURE_MS;
    const otherBranches = this.branches
      .filter((branch) => planKey(branch.plan) !== planKey(plan))
      .map((branch) => ({ ...branch, outcome: this.outcomeOf(branch) }));
    this.branches = [...otherBranches, { plan, at }].slice(-BRANCHES_MAX);
    const number = ++this.#runCount;
    this.#pendingRun = {
      number,
      plan,
      recording: new Recording(),
      readings: new Readings(),
      rejected: [],
      reachedMs: 0,
    };
    this.#requestedUntilMs = this.axisRange.to + LOOKAHEAD_MS;
    const [untilMs, { bug }] = [this.#requestedUntilMs, plan];
    this.#simulator.command({ type: "run", run: number, scenario: this.scenario(untilMs), untilMs, bug });
    this.#onChange();
  }

  scenario(untilMs: number): Scenario {
    return scenarioFor(this.plan, untilMs);
  }

  /** How a branch turns out, as far as it is simulated: "a5 leads term 2". */
  outcomeOf({ plan, outcome }: Branch): string | undefined {
    const { recording, plan: shown, reachedMs } = this.#displayedRun;
    if (plan !== shown || recording.eventCount === 0) return outcome;
    if (recording.violations.length > 0) return `✕ ${findAnomalies(recording)[0]?.name.toLowerCase() ?? "rule broken"}`;
    const { leader, view } = momentAt(recording, reachedMs);
    return leader === undefined ? "no leader" : `${leader} leads term ${view.replicas[leader]?.term}`;
  }

  /** Adds acts, starts a branch, and shows the time right after them. Earlier acts stay in force. */
  act(...acts: readonly UserAction[]): void {
    const { plan, at } = this;
    this.open({ ...plan, acts: acts.reduce(withAction, plan.acts) }, Math.max(at, ...acts.map((act) => act.at)));
  }

  /** Adds an action like `act`, but replaces the current branch instead of keeping it. */
  actInSameBranch(act: UserAction): void {
    const { plan } = this;
    this.act(act);
    this.branches = this.branches.filter((branch) => branch.plan !== plan);
  }

  /** Starts a branch without this act. */
  undo(act: UserAction): void {
    this.open({ ...this.plan, acts: this.plan.acts.filter((other) => other !== act) }, this.at);
  }

  /** Handles an event from the worker. */
  onWorkerEvent(update: Extract<WorkerEvent, { run: number }>): void {
    const run = this.#pendingRun?.number === update.run ? this.#pendingRun : this.#displayedRun;
    if (run.number !== update.run) return;
    if (update.type === "failed") {
      this.#pendingRun = undefined;
      this.showNotice(`This run can't be simulated: ${update.reason}`);
      return;
    }
    for (const event of update.events) run.recording.add(event);
    for (const reading of update.readings) run.readings.add(reading);
    run.reachedMs = update.reachedMs;
    if (update.violation !== undefined) run.violation = update.violation;
    run.rejected = rejectedActions(run, update.rejections ?? []);
    const isReady = run.reachedMs >= this.#requestedUntilMs || run.violation !== undefined;
    // The very first run is displayed as soon as it reaches the requested time. The rest arrives later.
    if (run === this.#pendingRun && (isReady || (this.#displayedRun.number === 0 && run.reachedMs > this.at))) {
      this.#displayedRun = run;
      if (isReady) this.#pendingRun = undefined;
    }
    if (run === this.#displayedRun && this.#pendingRun === undefined) this.#announceRejections();
    this.#continueSeek();
    this.#onChange();
  }

  /** Shows another moment. */
  goTo(ms: number): void {
    this.#pendingSeek = undefined;
    this.#segment = undefined;
    this.#moveTo(ms);
    this.#onChange();
  }

  /** Advances playback by an interval of real time. */
  advance(realMs: number): void {
    const { until, speed } = this.#segment ?? { until: Number.POSITIVE_INFINITY, speed: this.#effectiveSpeed };
    // A lesson doesn't advance until its run is ready.
    if (this.guide !== undefined && this.#pendingRun !== undefined) return;
    this.#moveTo(Math.min(this.guide?.momentAfter(realMs) ?? this.at + realMs * speed, this.#endMs, until));
    if (this.at >= Math.min(until, this.#horizonMs)) {
      this.isPlaying = false;
      this.#segment = undefined;
    }
    if (this.violation !== undefined && this.at >= this.violation.at) this.isPlaying = false;
    this.#onChange();
  }

  /** Plays up to a moment, within a few seconds. */
  playUntil(until: number): void {
    this.#segment = { until, speed: Math.max(this.speed, (until - this.at) / SEGMENT_REAL_MS_MAX) };
    this.isPlaying = true;
    this.#onChange();
  }

  /** Moves to the next or previous event, optionally of one member only. */
  step(direction: 1 | -1, member?: string): void {
    this.isPlaying = false;
    const found = stepFrom(this.recording, { at: this.at, direction, member });
    this.goTo(found ?? (direction === 1 ? this.#endMs : 0));
  }

  /** Moves to the next or previous election, commit or broken rule. The next one may have to be simulated first. */
  seek(goal: SeekTarget, direction: 1 | -1): void {
    this.isPlaying = false;
    if (direction === 1) {
      this.#pendingSeek = { goal, limitMs: this.at + SEARCH_MS };
      this.#continueSeek();
      this.#onChange();
      return;
    }
    const found = findSeekTime(this.recording, { at: this.at, direction, goal });
    if (found === undefined) this.showNotice(`No ${goal} before this moment.`);
    else this.goTo(found);
  }

  /** Gives a lesson control of playback and starts playing. Passing undefined ends the lesson and pauses. */
  setGuide(guide: Guide | undefined): void {
    this.guide = guide;
    this.isPlaying = guide !== undefined;
    this.#onChange();
  }

  togglePlay(): void {
    this.isPlaying = !this.isPlaying;
    if (this.isPlaying && this.violation !== undefined && this.at >= this.violation.at) this.at = 0;
    this.#onChange();
  }

  /** While nothing but heartbeats happens, time passes more quickly, until shortly before the next event. */
  get #effectiveSpeed(): number {
    const next = stepFrom(this.recording, { at: this.at, direction: 1 });
    const isQuiet = next !== undefined && next - this.at > QUIET_MS;
    return isQuiet ? Math.max(this.speed, Math.min(1, this.speed * QUIET_SPEEDUP)) : this.speed;
  }

  get #horizonMs(): number {
    return this.guide?.horizonMs ?? Number.POSITIVE_INFINITY;
  }

  get #endMs(): number {
    return this.violation?.at ?? this.reachedMs;
  }

  /** Shows a message until the displayed time changes, and pauses so that the visitor can read it. */
  showNotice(notice: string): void {
    this.notice = notice;
    this.isPlaying = false;
    this.#onChange();
  }

  #announceRejections(): void {
    const texts = this.rejected.filter(({ act }) => !this.#announced.has(act)).map(({ text }) => text);
    this.#announced = new Set(this.rejected.map(({ act }) => act));
    if (texts.length === 0) return;
    const rest = texts.length - REJECTIONS_SHOWN_MAX;
    const more = rest > 0 ? [`The time axis marks ${rest} more.`] : [];
    this.showNotice([this.notice ?? [], texts.slice(0, REJECTIONS_SHOWN_MAX), more].flat().join(" "));
  }

  #moveTo(ms: number): void {
    this.at = Math.max(0, Math.min(ms, this.#pendingRun === undefined ? this.#endMs : ms, this.#horizonMs));
    if (this.at === this.#horizonMs) this.guide?.onHorizonReached();
    this.notice = undefined;
    this.branches = this.branches.map((branch) => (branch.plan === this.plan ? { ...branch, at: this.at } : branch));
    this.#simulateUntil(this.axisRange.to + LOOKAHEAD_MS / 2);
  }

  #simulateUntil(untilMs: number): void {
    if (untilMs <= this.#requestedUntilMs) return;
    this.#requestedUntilMs = untilMs + LOOKAHEAD_MS;
    this.#simulator.command({ type: "continue", run: this.#runCount, untilMs: this.#requestedUntilMs });
  }

  #continueSeek(): void {
    if (this.#pendingSeek === undefined || this.#pendingRun !== undefined) return;
    const { goal, limitMs } = this.#pendingSeek;
    const found = findSeekTime(this.recording, { at: this.at, direction: 1, goal });
    if (found !== undefined) this.goTo(found);
    else if (Number.isFinite(this.#horizonMs)) this.goTo(this.#horizonMs);
    else if (this.reachedMs >= limitMs || this.violation !== undefined) {
      this.#pendingSeek = undefined;
      const span = this.violation === undefined ? `in the next ${SEARCH_MS / 1000} s` : "before the run ends";
      this.notice = `No ${goal} ${span}.`;
    } else this.#simulateUntil(this.reachedMs + SEARCH_STEP_MS);
  }
}
