// Counts the automatic repairs in this process. The counts are kept outside MemberMetrics, because a repair may restart
// the member or happen before it starts.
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
