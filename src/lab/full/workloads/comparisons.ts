// Generates random transaction conditions, each with an independent predicate that gives the expected result.
import { type Comparison, compare, type KeyValue } from "../../../client/index.ts";
import { type Area, keysOfArea } from "../users.ts";
import type { Actor } from "./actor.ts";

export interface DrawnComparison {
  readonly comparison: Comparison;
  /** Evaluates the comparison against the keys under the prefix. */
  readonly holds: (kvs: readonly KeyValue[]) => boolean;
}

/** The operand comes from the key's last known change, so that both results are common. */
export function drawComparison({ stage, random }: Actor, area: Area): DrawnComparison {
  const changed = random.pick(keysOfArea(area));
  const { revision = 0, value = "" } = stage.evidence.log.findLast((event) => event.key === changed) ?? {};
  const prefix = random.chance(0.3);
  const key = prefix ? area : changed;
  const relation = random.pick(["=", "!=", "<", ">"] as const);
  const target = random.pick(["value", "version", "createRevision", "modRevision"] as const);
  const select = (kvs: readonly KeyValue[]) => kvs.filter(({ keyText }) => keyText.startsWith(key));
  const relates = <T>(left: T, right: T): boolean =>
    ({ "=": left === right, "!=": left !== right, "<": left < right, ">": left > right })[relation];
  if (target === "value") {
    return {
      comparison: compare.value(key, relation, value, { prefix }),
      holds: (kvs) => select(kvs).length > 0 && select(kvs).every(({ text }) => relates(text, value)),
    };
  }
  const operand = target === "version" ? random.integer({ from: 0, to: 3 }) : revision;
  return {
    comparison: compare[target](key, relation, operand, { prefix }),
    holds: (kvs) =>
      select(kvs).length === 0 ? relates(0, operand) : select(kvs).every((kv) => relates(kv[target], operand)),
  };
}
