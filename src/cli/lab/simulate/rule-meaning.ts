// The line of a failure report that states the violated rule.
import { findRule } from "../../../lab/rules/index.ts";

/** Returns the indented line, or no line for a name that is not a declared rule, such as the text of an assertion. */
export function ruleMeaningLines(name: string): readonly string[] {
  const rule = findRule(name);
  return rule === undefined ? [] : [`  rule:   ${rule.meaning}`];
}
