// The register models: a read/write register, and a register that also supports compare-and-set.

import { unreachable } from "../../../base/index.ts";
import type { Operation } from "../history.ts";
import type { Model } from "../model.ts";
import { type CellOperation, compileCell } from "./cell.ts";
import { type CellValue, describeValue } from "./cell-value.ts";

/** An operation on a read/write register. */
export type RegisterInput = { readonly kind: "read" } | { readonly kind: "write"; readonly value: CellValue };

/** An operation on a compare-and-set register. `cas` writes `to` if the value is `from`. */
export type CasRegisterInput =
  RegisterInput | { readonly kind: "cas"; readonly from: CellValue; readonly to: CellValue };

/** The result of a read, or undefined for a write. */
export type RegisterOutput = CellValue;

/** The result of a read, whether a compare-and-set succeeded, or undefined for a write. */
export type CasRegisterOutput = CellValue;

/** A read/write register. The initial value defaults to undefined. */
export function registerModel({
  initial,
}: {
  readonly initial?: CellValue;
} = {}): Model<RegisterInput, RegisterOutput> {
  return modelNamed("register", initial);
}

/** A compare-and-set register. The initial value defaults to undefined. */
export function casRegisterModel({
  initial,
}: {
  readonly initial?: CellValue;
} = {}): Model<CasRegisterInput, CasRegisterOutput> {
  return modelNamed("cas-register", initial);
}

function modelNamed<Input extends CasRegisterInput>(name: string, initial: CellValue): Model<Input, CellValue> {
  return {
    name,
    partition: (history) => [{ name: "", operations: history }],
    compile: (operations) => compileCell(operations.map(cellOperation), initial),
    describe,
  };
}

type RegisterOperation = Operation<CasRegisterInput, CasRegisterOutput>;

function cellOperation({ input, returned }: RegisterOperation): CellOperation {
  switch (input.kind) {
    case "read":
      return returned === undefined ? { kind: "read-any" } : { kind: "read", seen: returned.output };
    case "write":
      return input;
    case "cas":
      return { ...input, swapped: returned === undefined ? "any" : returned.output === true };
    default:
      return unreachable(input);
  }
}

function describe({ input, returned }: RegisterOperation): string {
  switch (input.kind) {
    case "read":
      return `read() -> ${returned === undefined ? "unknown" : describeValue(returned.output)}`;
    case "write":
      return `write(${describeValue(input.value)})${returned === undefined ? " -> unknown" : ""}`;
    case "cas": {
      const outcome = returned === undefined ? "unknown" : returned.output === true ? "swapped" : "refused";
      return `cas(${describeValue(input.from)}, ${describeValue(input.to)}) -> ${outcome}`;
    }
    default:
      return unreachable(input);
  }
}
