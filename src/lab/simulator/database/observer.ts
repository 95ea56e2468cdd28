// The interface of the optional checkers. The playground runs without them, which keeps them out of its bundle.
import type { RangeRequest, StoreRangeResult } from "../../../db/mvcc/index.ts";
import type { RequestId } from "../../../db/replica/index.ts";
import type { Entry } from "../../../raft/index.ts";
import type { CallRequest } from "../calls/call.ts";
import type { LeaseGuarantees } from "../invariants/lease-rules.ts";
import type { Ledger } from "../invariants/ledger.ts";
import type { LiveMember } from "../invariants/store-rules.ts";
import type { Environment } from "../machine/machine.ts";
import type { ChaosPorts, SystemFaults } from "../system.ts";
import type { MemberIncarnation, ProcessObserver, SimulatedMember } from "./member.ts";

/** The parts of a run that calls use. */
export interface CallPorts {
  readonly world: Environment;
  readonly members: readonly SimulatedMember[];
  readonly ledger: Ledger;
  readonly leases: LeaseGuarantees;
  /** Records a pending membership change. Returns false if the cluster might never recover from the change. */
  readonly mayChange: (request: { readonly kind: string; readonly id: string }, at: MemberIncarnation) => boolean;
}

/** The calls of a run: see calls/call.ts. */
export interface Calls {
  /** Makes a call at a running member, and checks its result. */
  make(member: SimulatedMember, request: CallRequest): void;
  chaos(ports: ChaosPorts): SystemFaults["actionsByRate"];
}

/** Each method is called right after its event, and may throw RuleBroken. Only `calls` may influence the run. */
export interface DatabaseObserver extends ProcessObserver {
  /** Called once, before the run. The observer provides the calls because checking their results needs its model. */
  calls(ports: CallPorts): Calls;
  /** An entry was committed for the first time. */
  committed(entry: Entry): void;
  /** A client of the member has asked to renew a lease. */
  onRenewalRequest(member: SimulatedMember, request: RequestId, lease: bigint): void;
  /** The member has served a client's read. */
  read(member: SimulatedMember, request: RangeRequest, found: StoreRangeResult): void;
  /** Runs the checks that are too expensive for every event. The ledger has the revisions of all these members. */
  sweep(members: readonly LiveMember[], ledger: Ledger): void;
}
