// Shrinks a sequence on which two servers differ, by removing operations and then fields.
import type { AnyMessage, AnyValue } from "../../support/wire/messages.ts";
import type { Operation } from "./operations.ts";

/** Whether the two servers still differ on a sequence. */
export type Fails = (operations: readonly Operation[]) => Promise<boolean>;

/** Returns a locally minimal failing sequence, or the smallest one found within `triesMax` runs and `secondsMax`. */
export async function shrink(
  operations: readonly Operation[],
  {
    fails,
    triesMax = 400,
    secondsMax = 40,
  }: { readonly fails: Fails; readonly triesMax?: number; readonly secondsMax?: number },
): Promise<readonly Operation[]> {
  const budget = { left: triesMax };
  const deadline = performance.now() + secondsMax * 1000;
  const attempt = async (candidate: readonly Operation[]): Promise<boolean> =>
    budget.left-- > 0 && performance.now() < deadline && (await fails(candidate));
  let smallest = await withoutOperations(operations, attempt);
  for (let before = -1; before !== size(smallest) && budget.left > 0;) {
    before = size(smallest);
    smallest = await withoutFields(await withoutOperations(smallest, attempt), attempt);
  }
  return smallest;
}

/** Removes runs of consecutive operations, longest first. */
async function withoutOperations(operations: readonly Operation[], fails: Fails): Promise<readonly Operation[]> {
  let rest = operations;
  for (let length = Math.ceil(rest.length / 2); length >= 1; length = Math.floor(length / 2)) {
    for (let from = rest.length - length; from >= 0; from -= length) {
      const candidate = rest.toSpliced(from, length);
      if (candidate.length > 0 && (await fails(candidate))) rest = candidate;
    }
  }
  return rest;
}

/** Removes individual fields and list elements. */
async function withoutFields(operations: readonly Operation[], fails: Fails): Promise<readonly Operation[]> {
  let rest = operations;
  for (let at = 0; at < rest.length; at++) {
    for (let found = true; found;) {
      found = false;
      const operation = rest[at];
      if (operation === undefined || operation.kind === "raw") break;
      for (const request of smaller(operation.request as AnyMessage)) {
        const candidate = rest.with(at, { ...operation, request } as Operation);
        if (!(await fails(candidate))) continue;
        rest = candidate;
        found = true;
        break;
      }
    }
  }
  return rest;
}

/** Yields each variant of the message that omits one field or list element, at any depth. */
function* smaller(message: AnyMessage): Generator<AnyMessage> {
  for (const [field, value] of Object.entries(message)) {
    const { [field]: _, ...without } = message;
    yield without;
    for (const less of smallerValues(value)) yield { ...message, [field]: less };
  }
}

function* smallerValues(value: AnyValue): Generator<AnyValue> {
  if (Array.isArray(value)) {
    const list = value as readonly AnyValue[];
    for (const [at, element] of list.entries()) {
      yield list.toSpliced(at, 1);
      for (const less of smallerValues(element)) yield list.with(at, less);
    }
  } else if (typeof value === "object") {
    yield* smaller(value as AnyMessage);
  }
}

function size(operations: readonly Operation[]): number {
  return printed(operations).length;
}

/** Formats a sequence with one operation per line. The output need not be parseable, because the seed reproduces it. */
export function printed(operations: readonly Operation[]): string {
  return operations.map((operation, at) => `  ${at + 1}. ${printedOperation(operation)}`).join("\n");
}

function printedOperation(operation: Operation): string {
  switch (operation.kind) {
    case "call":
      return `${operation.rpc} ${asText(operation.request)}${printedCaller(operation)}`;
    case "watch":
      return `Watch ${asText(operation.request)}${printedCaller(operation)}`;
    default:
      return `${operation.path} ${asText(operation.bytes)}`;
  }
}

function printedCaller({ by }: Exclude<Operation, { kind: "raw" }>): string {
  return by === undefined ? "" : `, by ${by.user} with the ${by.token} token`;
}

/** Like JSON.stringify, but writes bigints as decimal strings. */
export function asText(value: unknown): string {
  return JSON.stringify(value, (_, one: unknown) => (typeof one === "bigint" ? `${one}` : one));
}
