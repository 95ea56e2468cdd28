// Infers which leader each Maelstrom node follows, from terms and AppendEntries requests (appends).
//
// The steps rely on the `leader` field of the course's messages, which Maelstrom's messages lack. A node that sends an
// append is a leader. A node follows the sender of the last append that it received, unless it has already sent a
// higher term. It stops following a leader when it requests votes or sends a higher term.
//
// For example, n3 receives an append from n1 in term 2, so its leader is n1. A delayed append from n0 in term 1 changes
// nothing. After n3 rejects a vote request in term 3, it has no leader until it receives an append in term 3.
import { listText } from "../../../lab/explain/index.ts";
import { type CourseAddress, NO_LEADER } from "../../protocol.ts";
import type { PeerMessageInfo } from "./classify-message.ts";
import { quoted } from "./message.ts";

interface View {
  readonly term: number;
  readonly leader: CourseAddress;
}

const LISTED_TYPES_MAX = 4;

/** Tracks the inferred term and leader of each node during one attempt. */
export class Leadership {
  readonly #views = new Map<CourseAddress, View>();
  /** The last append that reached each node, even if its term seemed too old. */
  readonly #lastAppends = new Map<CourseAddress, View>();
  readonly #unknownTypes = new Set<string>();
  /** The highest term of any append. Undefined until an append with a term is seen. */
  #newestTerm: number | undefined;

  /** Records that a node sent a message to a peer, and returns the value for the message's `leader` field. */
  sent(info: PeerMessageInfo, { from, to }: { from: CourseAddress; to: CourseAddress }): CourseAddress {
    const { name, kind, term } = info;
    if (kind === "unknown" || (kind === "append" && term === undefined)) this.#unknownTypes.add(name);
    if (kind === "append" && term !== undefined) this.#newestTerm = Math.max(term, this.#newestTerm ?? term);
    this.#views.set(from, this.#viewAfter(info, { from, to }));
    return kind === "append" ? from : this.#view(from).leader;
  }

  /** Records that a message between nodes was delivered. */
  recordDelivery({ kind, term }: PeerMessageInfo, { from, to }: { from: CourseAddress; to: CourseAddress }): void {
    if (kind !== "append") return;
    const view = this.#view(to);
    const append = { term: term ?? view.term, leader: from };
    this.#lastAppends.set(to, append);
    if (append.term >= view.term) this.#views.set(to, append);
  }

  /** Returns the `leader` field for a client response. An error does not imply that the node follows a stale leader. */
  leaderForAnswer(id: CourseAddress, { isError }: { isError: boolean }): CourseAddress {
    const { term, leader } = this.#view(id);
    return isError && term < (this.#newestTerm ?? 0) ? NO_LEADER : leader;
  }

  /**
   * Returns a warning if a leader may have gone undetected: no append was seen, and some messages were unrecognized.
   */
  caveat(): string | undefined {
    if (this.#newestTerm !== undefined || this.#unknownTypes.size === 0) return undefined;
    const names = listText([...this.#unknownTypes].slice(0, LISTED_TYPES_MAX).map(quoted));
    return (
      `The steps could not read the messages of type ${names}. They recognize a leader by a message that has a ` +
      '"term", and a type such as append_entries or heartbeat.'
    );
  }

  #viewAfter(
    { kind, term, isSuccess }: PeerMessageInfo,
    { from, to }: { from: CourseAddress; to: CourseAddress },
  ): View {
    const view = this.#view(from);
    const messageTerm = term ?? view.term;
    if (kind === "append") return messageTerm < view.term ? view : { term: messageTerm, leader: from };
    if (messageTerm > view.term || (kind === "vote" && messageTerm === view.term))
      return { term: messageTerm, leader: NO_LEADER };
    // The higher term that the node sent earlier may have belonged to a pre-vote.
    const last = this.#lastAppends.get(from);
    return isSuccess && last?.leader === to && last.term === term ? last : view;
  }

  #view(id: CourseAddress): View {
    return this.#views.get(id) ?? { term: 0, leader: NO_LEADER };
  }
}
