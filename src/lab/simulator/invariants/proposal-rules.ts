// Checks that each proposal is committed at most once, and that its reported outcome matches the log.
import {
  type MemberCommand,
  memberIdOf,
  type PeerMessage,
  type ProposalOutcome,
  proposalIdOf,
} from "../../../db/replica/index.ts";
import type { Entry, LogIndex } from "../../../raft/index.ts";
import { proposalKey } from "../database/member-service.ts";
import type { ModelLog } from "../model/model-log.ts";
import { violated } from "./ground-truth.ts";
import { requireAnswer } from "./model-difference.ts";
import type { LiveMember } from "./store-rules.ts";

export class ProposalRules {
  readonly #log: ModelLog;
  /** The log index of each committed proposal, keyed by `proposalKey`. */
  readonly #indexes = new Map<string, LogIndex>();
  readonly #refused = new Set<string>();

  constructor(log: ModelLog) {
    this.#log = log;
  }

  /** Checks a committed entry that the model has already replayed. Throws RuleBroken. */
  committed(entry: Entry): void {
    const { index } = entry;
    if (entry.type === "membership") this.#requirePermitted(index);
    const id = entry.type === "command" ? proposalIdOf(entry.command) : undefined;
    if (id === undefined) return;
    const { objection, command } = this.#log.at(index);
    if (objection !== undefined)
      violated("a leader appends only valid commands", `${command?.type} at ${index} ${objection}`);
    const name = proposalKey(id);
    const first = this.#indexes.get(name);
    if (first !== undefined)
      violated("L4 exactly once", `the ${command?.type} at ${first} is committed again at ${index}`);
    this.#indexes.set(name, index);
    this.#requireNoPhantom(name);
  }

  /** Checks the outcome that a member reports for a proposal. Throws RuleBroken. */
  checkOutcome({ id, running }: LiveMember, outcome: ProposalOutcome): void {
    const name = proposalKey({ member: memberIdOf(id), incarnation: running.incarnation, number: outcome.id });
    if (outcome.type === "refused") {
      this.#refused.add(name);
      this.#requireNoPhantom(name);
    }
    if (outcome.type !== "applied") return;
    const index = this.#indexes.get(name);
    if (index === undefined) violated("L2 acknowledged writes are committed", `proposal ${name} is not in the log`);
    const expected = this.#outcomeAt(index);
    const { result } = outcome;
    // A joining member has an empty member list until it applies a membership change.
    const isUnknown = expected.result === undefined || ("members" in result && result.members.length === 0);
    requireAnswer(`${id}, entry ${index}`, { index: outcome.index, term: outcome.term }, expected.place);
    if (!isUnknown) requireAnswer(`${id}, entry ${index}`, result, expected.result);
  }

  /**
   * Checks that a leader never rejects a proposal that it has appended, because the follower may then propose it again.
   * Throws RuleBroken.
   */
  checkSent(message: PeerMessage): void {
    if (message.type !== "ProposalsRefused") return;
    const { from, to, incarnation, refusals } = message;
    for (const { id: number } of refusals) {
      const index = this.#indexes.get(proposalKey({ member: memberIdOf(to), incarnation, number }));
      if (index === undefined) continue;
      const { term, command } = this.#log.at(index);
      if (term === message.term && !changesMembership(command))
        violated("L3 no phantoms", `${from} rejected a ${command?.type} from ${to} after appending it at ${index}`);
    }
  }

  /**
   * Returns the expected outcome of the command at `index`. A membership command is completed by the Raft configuration
   * entry that follows it, unless a new leader has truncated that entry.
   */
  #outcomeAt(index: LogIndex) {
    const { term, command, result } = this.#log.at(index);
    if (!changesMembership(command) || (result !== undefined && "refused" in result))
      return { place: { index, term }, result };
    const next = this.#log.at(index + 1);
    const isComplete = next.term === term && next.command === undefined;
    return { place: { index: index + 1, term }, result: isComplete ? next.result : { refused: "change-in-progress" } };
  }

  /**
   * Checks that a rejected proposal is not committed. Membership commands are exempt, because they have no effect
   * without their Raft configuration entry.
   */
  #requireNoPhantom(name: string): void {
    const index = this.#indexes.get(name);
    if (index === undefined || !this.#refused.has(name)) return;
    const { command } = this.#log.at(index);
    if (!changesMembership(command))
      violated("L3 no phantoms", `a ${command?.type} was rejected, but is committed at ${index}`);
  }

  /**
   * Checks that the configuration entry after a rejected membership command leaves the member list unchanged. Only the
   * promotion of a new voter may appear there.
   */
  #requirePermitted(index: LogIndex): void {
    const { command, result, cluster } = this.#log.at(index - 1);
    if (!changesMembership(command) || result === undefined || !("refused" in result)) return;
    const where = `the members after a ${command?.type} that was rejected at ${index - 1}`;
    requireAnswer(where, this.#log.at(index).cluster.members, cluster.members);
  }
}

function changesMembership(command: MemberCommand | undefined): boolean {
  return command?.type === "member-add" || command?.type === "member-remove" || command?.type === "member-promote";
}
