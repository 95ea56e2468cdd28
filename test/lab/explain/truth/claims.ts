// Claims: the forms of the sentences in explanations, each with a check against the facts.
import assert from "node:assert/strict";
import { isQuorumOf } from "../../../../src/lab/simulator/index.ts";
import type { Membership } from "../../../../src/raft/index.ts";
import type { Facts, Moment } from "./facts.ts";

/** The context of a sentence. */
export interface Context {
  readonly facts: Facts;
  /** The moment that the sentence is shown with. */
  readonly step: Moment;
  /** The moment that the question was about. */
  readonly asked: Moment;
}

/** The form of a sentence, and a check that gets the pattern's groups, and throws if the sentence is false. */
export type Claim<Subject = unknown> = readonly [
  pattern: RegExp,
  check: (context: Context & Subject, ...groups: string[]) => void,
];

/** Checks sentences, and collects the false ones. */
export class Verdicts {
  readonly falsehoods: string[] = [];
  /** The number of sentences checked. */
  checked = 0;

  /** A sentence without a claim counts as false, so that a new wording cannot escape the check. */
  check<Subject>(text: string, claims: readonly Claim<Subject>[], context: Context & Subject): void {
    this.checked++;
    try {
      const [pattern, check] = claims.find(([each]) => each.test(text)) ?? assert.fail("no claim has this form");
      check(context, ...(pattern.exec(text) ?? []).slice(1).map((group) => group ?? ""));
    } catch (error) {
      if (!(error instanceof assert.AssertionError)) throw error;
      const { step, asked } = context;
      this.falsehoods.push(`event ${asked.event}: "${shown(step.at)} ${text}": ${error.message.replace(/\s+/g, " ")}`);
    }
  }
}

/** A time in ms as it is shown: "8.158". */
export function shown(at: number): string {
  return (at / 1000).toFixed(3);
}

/** The names in a list such as "n1, n2 and n3". */
export function namesIn(list: string): readonly string[] {
  return list === "" ? [] : list.split(/, | and /);
}

/** Asserts that a duration such as "47 ms" or "1.250 s" is exactly the difference of two times as they are shown. */
export function assertDuration(text: string, { from, to }: { readonly from: number; readonly to: number }): void {
  const ms = text.endsWith(" ms") ? Number.parseFloat(text) : Math.round(Number.parseFloat(text) * 1000);
  const expected = Math.round((Number(shown(to)) - Number(shown(from))) * 1000);
  assert.equal(ms, expected, `the time from ${shown(from)} to ${shown(to)} is ${expected} ms`);
}

/** Asserts that each "2 of 3" in a text counts `ids` in one half of the configuration, the new half first. */
export function assertTally(text: string, ids: readonly string[], { voters, votersOutgoing }: Membership): void {
  const expected = [voters, votersOutgoing]
    .filter((half) => half.length > 0)
    .map((half) => `${half.filter((id) => ids.includes(id)).length} of ${half.length}`);
  assert.deepEqual(text.match(/\d+ of \d+/g), expected, `the count is ${expected.join(" and ")}`);
}

export function isQuorum(ids: readonly string[], membership: Membership): boolean {
  return isQuorumOf(membership, new Set(ids));
}

export function assertSameNames(named: readonly string[], actual: readonly string[]): void {
  assert.deepEqual(named.toSorted(), actual.toSorted(), `the members are ${actual.join(" ")}`);
}
