// The invariants of members' stores, and of the responses that their clients got.
import { runAllSteps } from "../../../base/index.ts";
import type { ClientOperation } from "../clients/history.ts";
import type { MemberIncarnation, SimulatedMember } from "../database/member.ts";
import { RuleBroken } from "../violation.ts";
import { violated } from "./ground-truth.ts";
import type { Ledger } from "./ledger.ts";

/** A member whose process runs. */
export interface LiveMember {
  readonly id: string;
  readonly running: MemberIncarnation;
}

export function runningMembers(members: readonly SimulatedMember[]): readonly LiveMember[] {
  return members.flatMap(({ id, running }) => (running === undefined ? [] : [{ id, running }]));
}

/**
 * Hashing a long history is slow. Sweeps hash up to this many revisions; a longer history is hashed only at the end.
 */
const HASHED_REVISIONS_MAX = 1000;

/** Members at the same applied index have the same store and the same member list. */
export function checkStoresEqual(members: readonly LiveMember[], { isWhole }: { readonly isWhole: boolean }): void {
  const states = new Map<string, string>();
  for (const { id, running } of members) {
    const { replica } = running;
    const { store } = replica.watchable;
    if (store.phase === "applying") continue;
    const hash = store.hash();
    // If a reader blocks a scan, the hash includes rows that the scan has yet to delete.
    if (store.compaction === "held") continue;
    const isHashed = isWhole || store.revision - store.compactRevision <= HASHED_REVISIONS_MAX;
    const state = [hash, isHashed && runAllSteps(store.hashKv(0))];
    requireEqual(states, { id, at: `index ${replica.appliedIndex}`, state });
    const list = replica.members().map((member) => [`${member.id}`, member.name, member.peerUrls, member.isLearner]);
    // Until the bootstrap entry is applied, only the initial members know the member list. A member that joins later
    // has an empty list until it applies a membership change.
    if (store.getMeta("bootstrapped") === undefined || list.length === 0) continue;
    requireEqual(states, { id, at: `index ${replica.appliedIndex}, members`, state: list });
  }
}

function requireEqual(states: Map<string, string>, own: { id: string; at: string; state: unknown }): void {
  const state = JSON.stringify(own.state);
  const other = states.get(own.at) ?? state;
  if (state !== other) {
    throw new RuleBroken(
      "state-hash",
      "equal logs make equal stores",
      `${own.id} at ${own.at}: ${state}, but another member has ${other}`,
    );
  }
  states.set(own.at, state);
}

/** Compares the hashes that members exchange at run time. A difference would raise the CORRUPT alarm. */
export function checkHashesEqual(members: readonly LiveMember[]): void {
  const hashes = new Map<number, number>();
  for (const { id, running } of members)
    for (const { index, hash } of running.replica.stateHashes()) {
      const other = hashes.get(index) ?? hash;
      if (hash !== other) throw new RuleBroken("state-hash", "equal logs make equal hashes", `${id} at index ${index}`);
      hashes.set(index, hash);
    }
}

/** Checks that every response matches the history at its revision, and that no rejected write took effect. */
export function checkAnswers(
  ledger: Ledger,
  { operations, refused }: { readonly operations: readonly ClientOperation[]; readonly refused: readonly string[] },
): void {
  for (const operation of operations) checkAnswer(ledger, operation);
  const written = ledger.values();
  const phantom = refused.find((value) => written.has(value));
  if (phantom !== undefined) violated("L3 no phantoms", `the rejected write of ${phantom} was applied`);
}

function checkAnswer(ledger: Ledger, { input, returned }: ClientOperation): void {
  const answer = returned?.output;
  if (answer === undefined || answer.type === "refused" || answer.revision === undefined) return;
  const { revision } = answer;
  const key = `k${input.key}`;
  const found = ledger.valueOf(key, revision);
  const isWrite = answer.type === "written" && answer.result !== "refused";
  if (isWrite && !ledger.changesKey(key, revision)) {
    violated("L2 acknowledged writes are committed", `revision ${revision} has no ${input.kind} of ${key}`);
  }
  // A failed compare-and-set shows only that the value differed.
  if (!isWrite && input.kind !== "get" && input.kind !== "delete") return;
  const written = input.kind === "delete" ? undefined : input.value;
  const expected = answer.type === "value" ? answer.value : written;
  if (found !== expected) {
    const detail = `after ${input.kind} of ${key} at revision ${revision} the value is ${found}, not ${expected}`;
    violated("an answer tells what its revision holds", detail);
  }
}
