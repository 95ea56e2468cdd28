// The backtracking search over a prefix of a history. It is iterative, and bounded in steps, memory and time.

import type { Timeline } from "../history.ts";
import { ILLEGAL, type Machine } from "../model.ts";
import { END, type EntryList } from "./entry-list.ts";
import type { OperationOrder } from "./order-stack.ts";
import { Position } from "./position.ts";
import { type ChoicePoint, Pruning } from "./pruning.ts";

/** Bounds of a search. */
export interface SearchLimits {
  /** Calls of the machine's step function. */
  readonly stepsMax: number;
  /** Memory for the configurations seen, in bytes. */
  readonly bytesMax: number;
  /** Called every few thousand steps with the step count. Returning true stops the search without a verdict. */
  readonly shouldStop?: ((steps: number) => boolean) | undefined;
}

/** Why a search ended without a verdict. */
export type SearchStop = "steps" | "memory" | "time";

/** The result of searching a prefix of a history. */
export type PrefixResult = { readonly steps: number } & (
  | { readonly kind: "order"; readonly order: OperationOrder }
  | { readonly kind: "none" }
  | { readonly kind: "stopped"; readonly reason: SearchStop }
);

/** Steps between two calls of `shouldStop`. */
const STOP_INTERVAL = 16_384;

/** Returned by `#settle` when all completed operations have been placed. */
const DONE = -2;

/**
 * The search alternates between settling and choosing. Settling handles the operations that leave the state unchanged,
 * which need no choice. It stops at the first return of an unplaced operation, the blocking return. The next operation
 * to take effect must have been called before that return, and the search tries each candidate in turn.
 */
export class PrefixSearch {
  readonly #position: Position;
  readonly #entries: EntryList;
  readonly #pruning: Pruning;
  readonly #limits: SearchLimits;
  readonly #end: number;
  /** The untried choices of all frames, concatenated. */
  #choices = new Int32Array(1024);
  #choicesEnd = 0;
  /**
   * Four words per open choice point: the index of its first choice, and the depth, absorbed count and state to
   * restore.
   */
  #frames = new Int32Array(4096);
  #framesEnd = 0;
  #nextStopCheck = 0;

  /** Searches the history up to and including the entry `end`. */
  constructor(
    timeline: Timeline,
    { machine, limits, end }: { readonly machine: Machine; readonly limits: SearchLimits; readonly end: number },
  ) {
    this.#position = new Position(timeline, { machine, end, bytesMax: limits.bytesMax });
    this.#entries = this.#position.entries;
    this.#pruning = new Pruning(this.#position);
    this.#limits = limits;
    this.#end = end;
  }

  run(): PrefixResult {
    const end = this.#end;
    const position = this.#position;
    if (position.isHopelessFromStart()) return this.#noOrder();
    for (;;) {
      const blocking = this.#settle();
      if (blocking === DONE || blocking > end)
        return { kind: "order", order: position.order.order(), steps: position.steps };
      if (this.#isFull()) return this.#stopped("memory");
      const isNew = position.seen.add(position.state);
      this.#openFrame();
      if (isNew) this.#addChoices(blocking);
      if (position.steps >= this.#nextStopCheck && this.#mustStop()) return this.#stopped("time");
      if (!this.#takeNextChoice()) return this.#noOrder();
      if (position.steps > this.#limits.stepsMax) return this.#stopped("steps");
    }
  }

  /** Handles the operations that need no choice. Returns the entry of the blocking return, or DONE. */
  #settle(): number {
    const { event } = this.#entries;
    let entry = this.#entries.first();
    while (entry !== END) {
      const operation = event[entry] ?? 0;
      if (operation < 0) return entry;
      this.#settleCall(operation);
      entry = this.#entries.after(entry);
    }
    return DONE;
  }

  /**
   * If a pending operation would leave the current state unchanged, places it if it is a read, and otherwise absorbs
   * it.
   */
  #settleCall(operation: number): void {
    const position = this.#position;
    if (position.order.isAbsorbed(operation)) return;
    if (position.step(operation) !== position.state) return;
    if (position.isRead[operation] === 1) position.place(operation);
    else position.absorb(operation, false);
  }

  #openFrame(): void {
    const { order, state } = this.#position;
    if (this.#framesEnd + 4 > this.#frames.length) this.#frames = doubleCapacity(this.#frames);
    this.#frames[this.#framesEnd] = this.#choicesEnd;
    this.#frames[this.#framesEnd + 1] = order.depth;
    this.#frames[this.#framesEnd + 2] = order.absorbedCount;
    this.#frames[this.#framesEnd + 3] = state;
    this.#framesEnd += 4;
  }

  /**
   * Pushes the operations that may take effect next; the last one pushed is tried first. The choice `~operation` places
   * an absorbed operation at the point where it was absorbed.
   */
  #addChoices(blocking: number): void {
    const { event } = this.#entries;
    const pruning = this.#pruning;
    const [absorbedBefore = 0, stateBefore = 0] = this.#frames.subarray(this.#framesEnd - 6, this.#framesEnd - 4);
    const point: ChoicePoint = { blocking, stateBefore, absorbedBefore };
    const forced = ~(event[blocking] ?? 0);
    if (pruning.hasChoice(blocking)) this.#addOthers(forced, point);
    const after = this.#position.step(forced);
    if (after !== ILLEGAL && !pruning.isDominated(forced, after, point)) this.#addChoice(forced);
    // If the operation leaves the state unchanged, placing it here is at least as good, because it may absorb others.
    if (this.#position.order.isAbsorbed(forced) && after !== this.#position.state) this.#addChoice(~forced);
  }

  /** Pushes the operations that may take effect before `forced`, the operation of the blocking return. */
  #addOthers(forced: number, point: ChoicePoint): void {
    const { closedCount, event, openPosition, position } = this.#entries;
    const { blocking } = point;
    const pruning = this.#pruning;
    const limit = position[blocking] ?? 0;
    const first = this.#entries.firstOpen();
    for (let row = first; row !== END && (openPosition[row] ?? 0) < limit; row = this.#entries.afterOpen(row)) {
      if (pruning.isWorthTryingOpen(row, point)) this.#addChoice(closedCount + row);
    }
    for (let entry = this.#entries.first(); entry !== blocking; entry = this.#entries.after(entry)) {
      const operation = event[entry] ?? 0;
      if (operation !== forced && pruning.isWorthTrying(operation, point)) this.#addChoice(operation);
    }
  }

  #addChoice(operation: number): void {
    if (this.#choicesEnd === this.#choices.length) this.#choices = doubleCapacity(this.#choices);
    this.#choices[this.#choicesEnd] = operation;
    this.#choicesEnd += 1;
  }

  /** Backtracks to the latest frame with an untried choice, and applies it. Returns false if no choices remain. */
  #takeNextChoice(): boolean {
    while (this.#framesEnd > 0) {
      const frame = this.#framesEnd - 4;
      this.#backtrackTo(frame);
      if (this.#choicesEnd > (this.#frames[frame] ?? 0)) {
        this.#choicesEnd -= 1;
        if (this.#choose(this.#choices[this.#choicesEnd] ?? 0)) return true;
        continue;
      }
      this.#framesEnd = frame;
    }
    return false;
  }

  #backtrackTo(frame: number): void {
    this.#position.backtrack({
      depth: this.#frames[frame + 1] ?? 0,
      absorbedCount: this.#frames[frame + 2] ?? 0,
      state: this.#frames[frame + 3] ?? 0,
    });
  }

  /** Applies a choice. Returns false if a later operation can then no longer get the state that it needs. */
  #choose(choice: number): boolean {
    const position = this.#position;
    if (choice < 0) {
      position.placeAbsorbed(~choice);
      const produced = position.machine.makes?.(this.#entries.historyIndex[~choice] ?? 0) ?? ILLEGAL;
      return produced === ILLEGAL || produced === position.state || !position.isHopelessWithout(produced);
    }
    const [before, after] = [position.state, position.step(choice)];
    if (position.isBlind[choice] === 1) position.absorbOverwritten(choice);
    position.place(choice);
    position.state = after;
    return before === after || !position.isHopelessWithout(before);
  }

  #isFull(): boolean {
    const { seen, machine } = this.#position;
    return seen.isFull || (machine.bytesHeld?.() ?? 0) > this.#limits.bytesMax;
  }

  #mustStop(): boolean {
    this.#nextStopCheck = this.#position.steps + STOP_INTERVAL;
    return this.#limits.shouldStop?.(this.#position.steps) ?? false;
  }

  #noOrder(): PrefixResult {
    return { kind: "none", steps: this.#position.steps };
  }

  #stopped(reason: SearchStop): PrefixResult {
    return { kind: "stopped", reason, steps: this.#position.steps };
  }
}

function doubleCapacity(list: Int32Array<ArrayBuffer>): Int32Array<ArrayBuffer> {
  const longer = new Int32Array(list.length * 2);
  longer.set(list);
  return longer;
}
