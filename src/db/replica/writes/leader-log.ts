// How commands enter the leader's log: its own, and those that followers forward. Each forwarded batch is accepted only once.

import type { MembershipChange, NodeId, RaftNode, Term } from "../../../raft/index.ts";
import type { AuthState } from "../../auth/index.ts";
import { MembershipRules } from "../cluster/membership-rules.ts";
import { decodeProposal, proposalIdOf } from "../commands/command-codec.ts";
import type { MemberCommand } from "../commands/member-command.ts";
import type { ReplicaContext } from "../context.ts";
import type { ReplicaOutbox } from "../effects.ts";
import type { ProposalsForwarded, RefusedBy } from "../peer-message.ts";

/** Appended in this term, or certainly not appended. */
export type Appended = { readonly term: Term } | { readonly refused: RefusedBy };

export class LeaderLog {
  private readonly self: NodeId;
  private readonly node: RaftNode;
  private readonly rules: MembershipRules;
  private readonly authOf: () => AuthState;
  private readonly outbox: ReplicaOutbox;
  /** The last batch that was accepted in #term, for each follower and start of it. */
  private readonly lastBatch = new Map<string, number>();
  private term: Term = 0;
  /** The terms in which this process has accepted batches, and what it knows of earlier processes of this member. */
  private readonly acceptedIn = new Set<Term>();
  private readonly began: { readonly term: Term; readonly votedFor: NodeId | undefined };

  constructor({ self, node, cluster, auth, outbox, limits }: ReplicaContext) {
    this.self = self.node;
    this.node = node;
    this.rules = new MembershipRules(node, cluster, limits);
    this.authOf = auth;
    this.outbox = outbox;
    this.began = { term: node.term, votedFor: node.votedFor };
  }

  /** Appends a command if this replica leads. A change of the membership is two entries: the command, and Raft's own. */
  append(bytes: Uint8Array, command: MemberCommand, now: number): Appended {
    const changes = this.rules.changeOf(command);
    if (changes !== undefined) return this.appendChange(bytes, command, { changes, now });
    const result = this.node.propose(bytes, now);
    return result.accepted ? { term: result.term } : { refused: reasonOf(result.reason) };
  }

  /** Appends what a follower forwarded, if this replica leads in the term that the follower meant. */
  appendForwarded({ from, term, incarnation, batch, proposals }: ProposalsForwarded, now: number): void {
    this.enterTerm(this.node.term);
    const origin = `${from} ${incarnation}`;
    const repeated = batch <= (this.lastBatch.get(origin) ?? 0);
    // A batch that arrives twice gets no second answer.
    if (repeated && term === this.term) return;
    const leads = this.node.role === "leader" && term === this.term;
    if (leads) {
      this.lastBatch.set(origin, batch);
      this.acceptedIn.add(term);
    } else if (this.mayHaveAccepted(term)) {
      // This may be a copy of a batch that is in the log. The origin learns its fate from the first entry of a later term.
      return;
    }
    const refusals: { id: number; reason: RefusedBy }[] = [];
    for (const bytes of proposals) {
      const refused = leads ? this.appendOne(bytes, now) : "not-leader";
      const id = refused === undefined ? undefined : proposalIdOf(bytes)?.number;
      if (refused !== undefined && id !== undefined) refusals.push({ id, reason: refused });
    }
    if (refusals.length > 0) this.refuse(from, { term, incarnation, batch, refusals });
  }

  /** Whether this member, perhaps before a restart, may have appended batches that were meant for the leader of this term. */
  private mayHaveAccepted(term: Term): boolean {
    const { term: first, votedFor } = this.began;
    if (term > first) return this.acceptedIn.has(term);
    return term < first || votedFor === this.self;
  }

  private appendOne(bytes: Uint8Array, now: number): RefusedBy | undefined {
    const command = decodeProposal(bytes);
    if (command === undefined) return "invalid-change";
    const appended = this.append(bytes, command, now);
    return "refused" in appended ? appended.refused : undefined;
  }

  private appendChange(
    bytes: Uint8Array,
    command: MemberCommand,
    { changes, now }: { changes: readonly MembershipChange[]; now: number },
  ): Appended {
    const refused = this.rules.refusalOf(command) ?? this.refusedByRaft(changes);
    if (refused !== undefined) return { refused };
    const first = this.node.propose(bytes, now);
    if (!first.accepted) return { refused: reasonOf(first.reason) };
    // Raft's membership changes as soon as its entry is appended. So a user who isn't root gets none: the command alone is refused when applied.
    if (this.authOf().refusalOfRootWork(command.by) !== undefined) return { term: first.term };
    const second = this.node.proposeMembership(changes, now);
    return second.accepted ? { term: second.term } : { refused: reasonOf(second.reason) };
  }

  private refusedByRaft(changes: readonly MembershipChange[]): RefusedBy | undefined {
    const refusal = this.node.refusalOfMembership(changes);
    return refusal && reasonOf(refusal.reason);
  }

  private refuse(
    to: NodeId,
    answer: { term: Term; incarnation: number; batch: number; refusals: readonly { id: number; reason: RefusedBy }[] },
  ): void {
    this.outbox.messages.push({ type: "ProposalsRefused", from: this.self, to, ...answer });
  }

  private enterTerm(term: Term): void {
    if (this.term === term) return;
    this.term = term;
    this.lastBatch.clear();
  }
}

type RaftRefusal = Extract<ReturnType<RaftNode["propose"]>, { accepted: false }>["reason"];

function reasonOf(reason: RaftRefusal): RefusedBy {
  switch (reason) {
    case "not-leader":
    case "transferring":
      return "not-leader";
    case "too-large":
      return "too-large";
    case "change-in-progress":
    case "term-not-committed":
      return "change-in-progress";
    case "invalid-change":
    case "not-a-voter":
      return "invalid-change";
    default:
      return "too-many-requests";
  }
}
