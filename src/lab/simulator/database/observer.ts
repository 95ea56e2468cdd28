// The interface of oracles that a run can do without. The playground has none, which keeps their code out of its bundle.
import type { RangeRequest, StoreRangeResult } from "../../../db/mvcc/index.ts";
import type { RequestId } from "../../../db/replica/index.ts";
import type { Entry } from "../../../raft/index.ts";
import type { Ledger } from "../invariants/ledger.ts";
import type { LiveMember } from "../invariants/store-rules.ts";
import type { ProcessObserver, SimulatedMember } from "./member.ts";

/** Each method is called right after its event, and may throw RuleBroken. An observer must not change the run. */
export interface DatabaseObserver extends ProcessObserver {
  /** An entry was committed for the first time. */
  committed(entry: Entry): void;
  /** A client of the member has asked to renew a lease. */
  askedToRenew(member: SimulatedMember, request: RequestId, lease: bigint): void;
  /** The member has served a client's read. */
  read(member: SimulatedMember, request: RangeRequest, found: StoreRangeResult): void;
  /** Runs the checks that are too expensive for every event. The ledger has the revisions of all these members. */
  sweep(members: readonly LiveMember[], ledger: Ledger): void;
}
