// A plain implementation of every model, in terms of the lines of a JSON history. The implementations generate
// histories, and judge them by trying every order. They share no code with the checker.

import { isDeepStrictEqual } from "node:util";
import type { Prng } from "../../../src/base/index.ts";
import type { ModelName } from "../../../src/lab/checker/index.ts";

type Json = string | number | boolean | null | readonly Json[];

export interface Call {
  readonly f: string;
  readonly key?: string;
  readonly value?: Json;
}

/** A line of a history. Without `return`, the outcome is unknown. */
export interface Row extends Call {
  readonly process: number;
  readonly call: number;
  readonly return?: number;
  readonly output?: Json;
}

type State = Readonly<Record<string, Json>>;

export interface ReferenceObject {
  /** Chooses a call. `value` makes an argument. */
  choose(prng: Prng, value: () => number): Call;
  /** The possible results of a call. There are none if the call would block. */
  apply(state: State, call: Call): readonly { readonly state: State; readonly output: Json }[];
}

const listOf = (value: Json | undefined): readonly Json[] => (Array.isArray(value) ? value : []);

/** Registers, keys and transactions. */
function store(choose: ReferenceObject["choose"]): ReferenceObject {
  const apply: ReferenceObject["apply"] = (state, { f, key = "", value = null }) => {
    const held = state[key] ?? null;
    const write = (next: Json, output: Json = null) => [{ state: { ...state, [key]: next }, output }];
    if (f === "read") return [{ state, output: held }];
    if (f === "write" || f === "delete") return write(value);
    if (f === "append") return write(typeof value === "string" ? `${held ?? ""}${value}` : [...listOf(held), value]);
    if (f === "cas") return held === listOf(value)[0] ? write(listOf(value)[1] ?? null, true) : write(held, false);
    let after = state;
    const output = listOf(value).map((step) => {
      const [name = "", stepKey = "", argument = null] = listOf(step);
      const [result] = apply(after, { f: String(name), key: String(stepKey), value: argument });
      after = result?.state ?? after;
      return [name, stepKey, name === "read" ? (result?.output ?? null) : argument];
    });
    return [{ state: after, output }];
  };
  return { choose, apply };
}

function mutex(hasOwner: boolean): ReferenceObject {
  return {
    choose: (prng) => ({ f: prng.pick(["acquire", "release"]), value: hasOwner ? prng.pick([1, 2]) : 1 }),
    apply: ({ holder = null }, { f, value = null }) => {
      const [before, after] = f === "acquire" ? [null, value] : [value, null];
      return holder === before ? [{ state: { holder: after }, output: null }] : [];
    },
  };
}

function queue(isOrdered: boolean): ReferenceObject {
  return {
    choose: (prng, value) => {
      if (prng.chance(0.55)) return { f: "enqueue", value: value() };
      return { f: prng.chance(0.3) ? "drain" : "dequeue" };
    },
    apply: (state, { f, value = null }) => {
      const held = listOf(state["held"]);
      if (f === "enqueue") return [{ state: { held: [...held, value] }, output: null }];
      if (f === "drain") return [{ state: {}, output: isOrdered ? held : held.toReversed() }];
      if (held.length === 0) return [{ state, output: null }];
      return (isOrdered ? held.slice(0, 1) : held).map((output, at) => ({
        state: { held: held.toSpliced(at, 1) },
        output,
      }));
    },
  };
}

export const REFERENCE_OBJECTS: Readonly<Record<ModelName, ReferenceObject>> = {
  register: store((prng, value) => prng.pick([{ f: "read" }, { f: "write", value: value() }])),
  "cas-register": store((prng, value) =>
    prng.pick([{ f: "read" }, { f: "write", value: value() }, { f: "cas", value: [value() - 1, value()] }]),
  ),
  "key-value": store((prng, value) => {
    const [text, other] = [`${value()};`, `${value()};`];
    const writes = ["write", "append"].map((f) => ({ f, value: text }));
    const calls = [{ f: "read" }, { f: "read" }, { f: "delete" }, { f: "cas", value: [other, text] }, ...writes];
    return { ...prng.pick(calls), key: prng.pick(["x", "y"]) };
  }),
  transactions: store((prng, value) => {
    if (prng.chance(0.2)) return { f: "cas", key: "x", value: [value(), value()] };
    const step = (): Json => {
      const key = prng.pick(["x", "y", "list"]);
      return prng.chance(0.5) ? ["read", key, null] : [key === "list" ? "append" : "write", key, value()];
    };
    return { f: "txn", value: [step(), step()] };
  }),
  mutex: mutex(false),
  "owner-aware-mutex": mutex(true),
  counter: {
    choose: (prng) => prng.pick([{ f: "read" }, { f: "read" }, { f: "add", value: prng.pick([1, 1, 2, 3, -1]) }]),
    apply: (state, { f, value = 0 }) => {
      const sum = Number(state["sum"] ?? 0) + Number(value);
      return [{ state: { sum }, output: f === "read" ? sum : null }];
    },
  },
  set: {
    choose: (prng, value) => {
      const f = prng.pick(["add", "add", "read", "contains", "remove"]);
      return f === "read" ? { f } : { f, value: value() };
    },
    apply: (state, { f, value = null }) => {
      const held = listOf(state["held"]);
      if (f === "read" || f === "contains") return [{ state, output: f === "read" ? held : held.includes(value) }];
      const others = held.filter((other) => other !== value);
      return [{ state: { held: f === "add" ? [...others, value].sort() : others }, output: null }];
    },
  },
  "fifo-queue": queue(true),
  "unordered-queue": queue(false),
};

/** A remaining operation. A drain keeps the values that it has yet to take in `output`. */
type Remaining = readonly Row[];

/**
 * Whether the history up to the time `end` has a legal order. An operation that returns later may be left out, but
 * otherwise has its recorded output.
 */
export function hasLegalOrder(model: ModelName, rows: readonly Row[], end = Infinity): boolean {
  const { apply } = REFERENCE_OBJECTS[model];
  const isDue = (row: Row): boolean => row.return !== undefined && row.return <= end;
  const after = (state: State, call: Call, output: Json | undefined): readonly State[] =>
    apply(state, call).flatMap((result) =>
      output === undefined || isDeepStrictEqual(result.output, output) ? [result.state] : [],
    );
  const moves = (state: State, row: Row): readonly (readonly [State, Remaining])[] => {
    if (row.f !== "drain") return after(state, row, row.output).map((next) => [next, []]);
    const values = listOf(row.output);
    if (values.length === 0) return after(state, { f: "dequeue" }, null).map((next) => [next, []]);
    return (model === "fifo-queue" ? values.slice(0, 1) : values).flatMap((value, at) =>
      after(state, { f: "dequeue" }, value).map(
        (next) => [next, [{ ...row, output: values.toSpliced(at, 1) }]] as const,
      ),
    );
  };
  const seen = new Set<string>();
  const canFinish = (state: State, left: Remaining): boolean => {
    const name = JSON.stringify([state, left.map(({ process, output }) => [process, output])]);
    if (seen.has(name)) return false;
    seen.add(name);
    if (!left.some(isDue)) return true;
    const firstReturn = Math.min(...left.map((row) => row.return ?? Infinity));
    return left.some(
      (row, at) =>
        row.call <= firstReturn &&
        moves(state, row).some(([next, rest]) => canFinish(next, left.toSpliced(at, 1, ...rest))),
    );
  };
  return canFinish({}, rows);
}

export interface Shape {
  readonly operations: number;
  /** Roughly how many operations overlap. With 1, the history is sequential. */
  readonly overlap: number;
  /** The number of distinct arguments, or Infinity if each is new. */
  readonly values: number;
  /** The share of operations whose outcome is unknown. Half of them take effect. */
  readonly unknown: number;
}

/** Generates a linearizable history, with its rows in the order in which they took effect. */
export function generateRows(object: ReferenceObject, prng: Prng, shape: Shape): readonly Row[] {
  let [state, count]: [State, number] = [{}, 0];
  const value = (): number => (shape.values === Infinity ? ++count : prng.integer({ from: 1, to: shape.values }));
  const rows: Row[] = [];
  while (rows.length < shape.operations) {
    const call = object.choose(prng, value);
    const results = object.apply(state, call);
    if (results.length === 0) continue;
    const result = prng.pick(results);
    const at = 10 * rows.length;
    const margin = (): number => prng.integer({ from: 0, to: 10 * shape.overlap - 6 });
    const isUnknown = call.f !== "drain" && prng.chance(shape.unknown);
    if (!isUnknown || prng.chance(0.5)) state = result.state;
    const response = isUnknown ? {} : { return: at + margin(), output: result.output };
    rows.push({ ...call, process: rows.length, call: at - margin(), ...response });
  }
  return rows;
}

/** Changes the response in one row: it is taken from another row, or loses or swaps values. The result may be legal. */
export function withChangedRow(rows: readonly Row[], at: number, prng: Prng): readonly Row[] {
  const row = rows[at];
  if (row?.return === undefined) return rows;
  if (row.f === "acquire" || row.f === "release")
    return rows.with(at, { ...row, f: prng.pick(["acquire", "release"]) });
  const others = rows.filter(({ f, output }) => f === row.f && output !== undefined);
  const list = listOf(row.output);
  if (row.f === "txn") {
    const steps = others.flatMap(({ output }) => listOf(output).map(listOf));
    const output = list.map(listOf).map((step) => {
      return step[0] === "read" ? prng.pick(steps.filter(([f, key]) => f === "read" && key === step[1])) : step;
    });
    return rows.with(at, { ...row, output });
  }
  const outputs = [prng.pick(others).output ?? null];
  if (list.length > 0) outputs.push(list.toSpliced(prng.integer({ from: 0, to: list.length - 1 }), 1));
  if (row.f === "drain") outputs.push(list.toReversed());
  return rows.with(at, { ...row, output: prng.pick(outputs) });
}
