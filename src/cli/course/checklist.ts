// The live checklist of `keelson course steps`.
import { checklistLine, explanationLines, progressLine } from "../../course/report/index.ts";
import { isCompleted, protocolOf, type Step, type StepResult } from "../../course/steps/index.ts";
import { STEP_TOPICS, type TraceEvent } from "../../lab/trace/index.ts";
import { paintFor, StatusLines, wantsColors, writeStdout } from "../../platform/terminal/index.ts";

/**
 * Prints each step's result as it arrives. On a terminal, also shows the current step's progress. Call `close` when
 * done.
 */
export class Checklist {
  readonly #steps: readonly Step[];
  readonly #status = new StatusLines(process.stderr);
  readonly #results: StepResult[] = [];
  readonly #activities = new Map<Step, string>();

  constructor(steps: readonly Step[]) {
    this.#steps = steps;
    if (this.#status.width !== undefined) this.#status.showPeriodically(() => this.#progress());
  }

  observe(event: TraceEvent, { step, attempt }: { readonly step: Step; readonly attempt: number }): void {
    const isStaged = event.type === "annotation" && event.topic === STEP_TOPICS.staged;
    if (!isStaged && event.type !== "run") return;
    const activity = protocolOf(step).reword(isStaged ? event.text : "Five replicas are starting.");
    this.#activities.set(step, attempt === 1 ? activity : `(attempt ${attempt}) ${activity}`);
  }

  add(result: StepResult): void {
    const colors = wantsColors(process.stdout, process.env);
    const explanation = isCompleted(result) ? explanationLines(result, this.#results) : [];
    const lines = [checklistLine(result, paintFor({ colors })), ...explanation];
    this.#results.push(result);
    this.#status.show([]);
    writeStdout(`${lines.join("\n")}\n`, { colors });
  }

  close(): void {
    this.#status.close();
  }

  #progress(): readonly string[] {
    const step = this.#steps[this.#results.length];
    return step === undefined ? [] : [progressLine(step.name, this.#activities.get(step) ?? "")];
  }
}
