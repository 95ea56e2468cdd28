// Compares results and store contents with the reference model, and describes the first difference.
import { decodeText } from "../../../base/index.ts";
import type { Store } from "../../../db/mvcc/index.ts";
import type { ModelState } from "../model/model-log.ts";
import { violated } from "./ground-truth.ts";
import { haveSameBytes } from "./ledger.ts";

/** Throws RuleBroken if a result differs from the model's. */
export function requireAnswer(where: string, found: unknown, expected: unknown): void {
  const difference = differenceOf(found, expected, "result");
  if (difference !== undefined) violated("answers match the model", `${where}: ${difference}`);
}

/** Throws RuleBroken if store contents differ from the model's. */
export function requireStore(where: string, found: object, expected: object): void {
  const difference = differenceOf(found, expected, "store");
  if (difference !== undefined) violated("stores match the model", `${where}: ${difference}`);
}

/** Compares the revisions and the leases. Throws RuleBroken. */
export function requireState(where: string, store: Store, expected: ModelState): void {
  const found = { revision: store.revision, compactRevision: store.compactRevision, leases: store.leases() };
  requireStore(where, withSortedLeases(found), withSortedLeases(expected));
}

/** The order of a store's leases depends on when it was opened. */
function withSortedLeases(state: ModelState): ModelState {
  return { ...state, leases: state.leases.toSorted((one, other) => (one.id < other.id ? -1 : 1)) };
}

/** The first difference between two pieces of plain data, for example "result.deleted is 3, in the model 2". */
export function differenceOf(found: unknown, expected: unknown, name: string | number): string | undefined {
  if (found === expected) return undefined;
  if (!hasFields(found) || !hasFields(expected)) {
    const isSame = found instanceof Uint8Array && expected instanceof Uint8Array && haveSameBytes(found, expected);
    return isSame ? undefined : `${name} is ${formatValue(found)}, in the model ${formatValue(expected)}`;
  }
  const inside =
    Array.isArray(found) && Array.isArray(expected) ? diffElements(found, expected) : diffFields(found, expected);
  return inside && `${name}.${inside}`;
}

function diffElements(found: readonly unknown[], expected: readonly unknown[]): string | undefined {
  for (let at = 0; at < Math.max(found.length, expected.length); at++) {
    const difference = differenceOf(found[at], expected[at], at);
    if (difference !== undefined) return difference;
  }
  return undefined;
}

function diffFields(found: Fields, expected: Fields): string | undefined {
  for (const name in expected) {
    const difference = differenceOf(found[name], expected[name], name);
    if (difference !== undefined) return difference;
  }
  for (const name in found) {
    if (!(name in expected) && found[name] !== undefined) return differenceOf(found[name], undefined, name);
  }
  return undefined;
}

type Fields = Readonly<Record<string, unknown>>;

function hasFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !(value instanceof Uint8Array);
}

function formatValue(value: unknown): string {
  if (value === undefined) return "absent";
  if (value instanceof Uint8Array) return `"${decodeText(value)}"`;
  if (!hasFields(value)) return String(value);
  const fields = Object.entries(value).map(([name, field]) => `${name}: ${formatValue(field)}`);
  return `{${fields.join(", ")}}`;
}
