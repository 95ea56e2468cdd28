// The badge that shows a verdict.
import type { JSX } from "preact";
import type { Diagnosis } from "../../src/lab/explain/index.ts";

const BADGES = { passed: ["✓", "Passed"], failed: ["✕", "Failed"], "not recorded": ["?", "No verdict"] } as const;

export function VerdictBadge({ verdict }: Pick<Diagnosis, "verdict">): JSX.Element {
  const [icon, word] = BADGES[verdict];
  return (
    <span class="badge" data-verdict={verdict}>
      <span aria-hidden="true">{icon}</span> {word}
    </span>
  );
}

/** The text of a failure beside the badge, which already says "Failed". */
export function withoutFailedPrefix(failure: string): string {
  return failure.replace(/^Failed the check/, "Check");
}
