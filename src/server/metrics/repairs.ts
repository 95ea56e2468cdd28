// The count of a process's repairs. It outlives a member and its metrics, because a repair may restart the member, or
// precede it.
import { REPAIR_KINDS, type RepairKind } from "../../db/member/index.ts";

export class Repairs {
  readonly #counts = new Map<RepairKind, number>(REPAIR_KINDS.map((kind) => [kind, 0]));

  /** By kind, since the process started. */
  get counts(): ReadonlyMap<RepairKind, number> {
    return this.#counts;
  }

  count(kind: RepairKind): void {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
  }
}
