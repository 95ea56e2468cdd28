// Follows each command from its proposal to its response. A command must be answered exactly once, even if the leader
// changes, so the replicas share a record of answered commands (answers.ts). A command is "open" if it is applied, but
// not known to be answered. Whichever replica leads responds to the open commands in log order, including those that an
// earlier leader proposed.
import type { Entry, RaftNode } from "../../raft/index.ts";
import type { CourseAddress, RequestDatagram } from "../protocol.ts";
import type { Answered, AnsweredReport, Answers, AppliedCommand } from "./answers.ts";
import type { Leadership } from "./leadership.ts";
import type { Notices } from "./notices.ts";
import type { Outbox } from "./outbox.ts";
import { type Proposal, Proposals } from "./proposals.ts";
import type { ReplicaSettings } from "./settings.ts";

/** Responds to applied commands, and keeps the record of those responses up to date. */
export class Responses {
  readonly #node: Pick<RaftNode, "term" | "leader">;
  readonly #answers: Answers;
  readonly #leadership: Leadership;
  readonly #notices: Notices;
  readonly #outbox: Outbox;
  readonly #tickMs: number;

  readonly #proposals = new Proposals();
  /** The record at an earlier tick. A tick later, its responses have been sent. */
  #sending: { readonly answered: Answered; readonly at: number } | undefined;
  /** The record as it was last persisted. */
  #persisted: Answered;
  /** The term in which `respondAfterDoubt` awaits a confirmation. */
  #confirmingInTerm: number | undefined;

  constructor(parts: {
    node: RaftNode;
    answers: Answers;
    leadership: Leadership;
    notices: Notices;
    outbox: Outbox;
    settings: ReplicaSettings;
  }) {
    this.#node = parts.node;
    this.#answers = parts.answers;
    this.#leadership = parts.leadership;
    this.#notices = parts.notices;
    this.#outbox = parts.outbox;
    this.#tickMs = parts.settings.raft.tickMs;
    this.#persisted = parts.answers.confirmed;
  }

  /** Whether any command is open. */
  get hasOpen(): boolean {
    return this.#answers.hasOpen;
  }

  /** Whether a put of this key is open. */
  hasOpenPut(key: string): boolean {
    return this.#answers.hasOpenPut(key);
  }

  /** Records the arrival of a get or a put, because the request rate decides whether notices are needed. */
  requestArrived(now: number): void {
    this.#notices.requestArrived(now);
  }

  /** Records a command that this replica has appended to its log. */
  proposed(proposal: Proposal): void {
    this.#proposals.add(proposal);
  }

  /** Records that `entry` is committed, and returns the proposed requests that can therefore never commit. */
  takeOverwritten(entry: Entry): RequestDatagram[] {
    return this.#proposals.settle(entry).map(({ request }) => request);
  }

  /** Records a command that the store has applied. */
  applied(command: AppliedCommand): void {
    this.#answers.applied(command);
  }

  /**
   * Responds as the leader to the open commands up to the applied index `through`. A leader that is out of touch first
   * confirms that it still leads: if this process was paused, another replica may lead by now and have answered them.
   */
  respondThrough(through: number, now: number): void {
    if (!this.hasOpen) return;
    if (this.#leadership.isInTouch(now)) this.#respond(through, now);
    else this.#leadership.confirm(now, (later) => this.#respond(through, later));
  }

  /**
   * Responds as the leader to the commands that were held in doubt, once they are due. An idle leader is rarely in
   * touch, and no other request may arrive to make it confirm its leadership.
   */
  respondAfterDoubt(through: number, now: number): void {
    const { term } = this.#node;
    if (!this.hasOpen || this.#answers.isInDoubt(now) || this.#confirmingInTerm === term) return;
    this.#confirmingInTerm = term;
    this.#leadership.confirm(now, (later) => {
      this.#confirmingInTerm = undefined;
      this.#respond(through, later);
    });
  }

  /** Merges the record in another replica's message, which Raft has already handled. */
  hear(from: CourseAddress, report: AnsweredReport, now: number): void {
    // Update the term first, so that the report counts for the new term.
    this.#answers.follow(this.#node, now);
    this.#answers.hear(from, report);
  }

  /** Marks the responses of an earlier tick as sent, so that they may be persisted. Call it on every tick. */
  confirmSent(now: number): void {
    if (this.#sending !== undefined) {
      const mayBeUnsent = !this.#outbox.isEmpty || now - this.#sending.at < this.#tickMs;
      if (mayBeUnsent) return;
      this.#answers.confirmSent(this.#sending.answered);
    }
    this.#sending = { answered: this.#answers.answered, at: now };
  }

  /** Returns the record if it has changed since the last call. Persist it, so that a restart repeats no response. */
  takeUnpersisted(): Answered | undefined {
    const { confirmed } = this.#answers;
    if (confirmed === this.#persisted) return undefined;
    this.#persisted = confirmed;
    return confirmed;
  }

  #respond(through: number, now: number): void {
    const due = this.#answers.takeDue(through, now);
    for (const { command, result } of due) {
      const { client, MID } = command;
      this.#outbox.respond(client, { type: "ok", MID, ...(result !== undefined && { value: result }) });
    }
    if (due.length > 0) this.#notices.send(now);
  }
}
