// Generates random transaction conditions, each with an independent predicate that gives the expected result.
import { type Comparison, compare, type KeyValue } from "../../../client/index.ts";
import { type KeyPrefix, keysWithPrefix } from "../users.ts";
import type { Actor } from "./actor.ts";

export interface RandomComparison {
  readonly comparison: Comparison;
  /** Evaluates the comparison against the keys under the prefix. */
  readonly holds: (kvs: readonly KeyValue[]) => boolean;
}

/** The operand comes from the key's last known change, so that both results are common. */
export function randomComparison({ stage, random }: Actor, keyPrefix: KeyPrefix): RandomComparison {
  const sampleKey = random.pick(keysWithPrefix(keyPrefix));
  const { revision = 0, value = "" } = stage.evidence.log.findLast((event) => event.key === sampleKey) ?? {};
  const prefix = random.chance(0.3);
  const key = prefix ? keyPrefix : sampleKey;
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
