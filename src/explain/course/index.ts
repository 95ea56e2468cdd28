// Why a run of the course's replicas failed: told its events, it names the causes, the most important first. Messages are enough for it.
import type { TraceEvent } from "../../trace/index.ts";
import type { Recording } from "../recording.ts";
import { Account } from "./account.ts";
import type { Diagnosis } from "./diagnosis.ts";
import type { Finding, Metric } from "./finding.ts";
import { findingsOf } from "./findings.ts";
import { accountOf } from "./run-story.ts";

export { findingStory } from "./finding-story.ts";
export { noLeaderStory } from "./no-leader-story.ts";
export { accountOf, wrongGetStory } from "./run-story.ts";

/** More causes than this hide the first. */
const CAUSES_MAX = 5;

/** Something that went wrong and what it led to, in words for people. */
export interface Cause {
  readonly text: string;
  /** The command that shows it in the run's log. */
  readonly command?: string;
}

/** What the explainer has to know beside the events. */
export interface Judged {
  readonly passed: boolean;
  readonly scores: readonly { readonly metric: Metric; readonly tier: string }[];
  /** `keelson course log DIRECTORY` as the user types it; undefined: the run has no log. */
  readonly logCommand: string | undefined;
}

/** Gathers the events of one run and explains it. */
export class Explainer {
  readonly #account: Account;

  constructor(replicas: readonly string[]) {
    this.#account = new Account(replicas);
  }

  /** Takes the next event. */
  observe(event: TraceEvent): void {
    this.#account.observe(event);
  }

  /**
   * The causes of what went wrong, the most important first. Of a run that passed: why it did not reach full credit, and what it got
   * away with.
   */
  causes({ passed, scores, logCommand }: Judged): readonly Cause[] {
    const lost = scores.filter(({ tier }) => tier === "partial" || tier === "none").map(({ metric }) => metric);
    const wanted = new Set<Finding["costs"]>(passed ? ["luck", "time", ...lost] : [undefined, "luck", "failures"]);
    const findings = findingsOf(this.#account);
    return findings
      .filter(({ costs }) => wanted.has(costs))
      .toSorted((one, other) => Number(one.isProbable ?? false) - Number(other.isProbable ?? false))
      .slice(0, CAUSES_MAX)
      .map((finding) => causeOf(finding, logCommand));
  }
}

function causeOf({ text, show }: Finding, logCommand: string | undefined): Cause {
  if (logCommand === undefined) return { text };
  const from = Math.floor(Math.max(0, show.from) / 100) / 10;
  const to = Math.ceil(show.to / 100) / 10;
  const replicas = show.replicas.length === 0 ? "" : ` --replica ${show.replicas.join()}`;
  return { text, command: `${logCommand} --from ${from} --to ${to}${replicas}` };
}

/** The verdict of a recorded run, and its causes. */
export function diagnose(recording: Recording): Diagnosis {
  const failures = recording.violations.slice(0, 1).map(({ violation }) => violation.detail);
  const causes = findingsOf(accountOf(recording))
    .filter(({ costs }) => costs === undefined || costs === "luck")
    .map(({ title, text, show }) => {
      const unclassified = { kind: "unknown", certainty: "unknown", steps: [], candidates: [] } as const;
      return { ...unclassified, title, proof: text, text, show };
    });
  return { verdict: failures.length > 0 ? "failed" : "not recorded", failures, causes };
}
