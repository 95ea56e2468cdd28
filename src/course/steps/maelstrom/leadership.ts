// The leader that each Maelstrom node follows, inferred from terms and appends.
//
// The course's messages name their sender's leader, and the steps rely on that. Maelstrom's don't, so this file
// supplies the name. A node that sends an append leads. A node follows the sender of the last append that reached it,
// unless it has shown a higher term. It follows no leader once it asks for votes, or shows a higher term.
//
// For example, n1's append of term 2 reaches n3, whose messages now name n1. A delayed append of n0 with term 1 changes
// nothing. When n3 refuses a vote with term 3, it names no leader until an append of term 3 reaches it.
import { listText } from "../../../lab/explain/index.ts";
import { type CourseAddress, NO_LEADER } from "../../protocol.ts";
import { quoted } from "./message.ts";
import type { PeerMeaning } from "./peer-meaning.ts";

interface View {
  readonly term: number;
  readonly leader: CourseAddress;
}

const NAMES_SHOWN_MAX = 4;

/** The views of one attempt's nodes. */
export class Leadership {
  readonly #views = new Map<CourseAddress, View>();
  /** The last append that reached each node, even if its term seemed too old. */
  readonly #lastAppends = new Map<CourseAddress, View>();
  readonly #unknownNames = new Set<string>();
  /** The highest term of any append. Undefined until an append with a term is seen. */
  #newestTerm: number | undefined;

  /** Takes a message between nodes, and returns the leader that it would name in the course. */
  sent(meaning: PeerMeaning, { from, to }: { from: CourseAddress; to: CourseAddress }): CourseAddress {
    const { name, kind, term } = meaning;
    if (kind === "unknown" || (kind === "append" && term === undefined)) this.#unknownNames.add(name);
    if (kind === "append" && term !== undefined) this.#newestTerm = Math.max(term, this.#newestTerm ?? term);
    this.#views.set(from, this.#viewAfter(meaning, { from, to }));
    return kind === "append" ? from : this.#view(from).leader;
  }

  /** Takes the arrival of a message between nodes. */
  delivered({ kind, term }: PeerMeaning, { from, to }: { from: CourseAddress; to: CourseAddress }): void {
    if (kind !== "append") return;
    const view = this.#view(to);
    const append = { term: term ?? view.term, leader: from };
    this.#lastAppends.set(to, append);
    if (append.term >= view.term) this.#views.set(to, append);
  }

  /** The leader that a node's answer to a client would name. An error is no sign that it follows a deposed one. */
  namedInAnswer(id: CourseAddress, { isError }: { isError: boolean }): CourseAddress {
    const { term, leader } = this.#view(id);
    return isError && term < (this.#newestTerm ?? 0) ? NO_LEADER : leader;
  }

  /** Says why a leader may have gone unnoticed: no message was recognized as an append, and some not at all. */
  doubt(): string | undefined {
    if (this.#newestTerm !== undefined || this.#unknownNames.size === 0) return undefined;
    const names = listText([...this.#unknownNames].slice(0, NAMES_SHOWN_MAX).map(quoted));
    return (
      `The steps could not read the messages of type ${names}. They recognize a leader by a message that has a ` +
      '"term", and a type such as append_entries or heartbeat.'
    );
  }

  #viewAfter({ kind, term, isSuccess }: PeerMeaning, { from, to }: { from: CourseAddress; to: CourseAddress }): View {
    const view = this.#view(from);
    const shown = term ?? view.term;
    if (kind === "append") return shown < view.term ? view : { term: shown, leader: from };
    if (shown > view.term || (kind === "vote" && shown === view.term)) return { term: shown, leader: NO_LEADER };
    // The higher term that it showed earlier may have been that of a pre-vote.
    const last = this.#lastAppends.get(from);
    return isSuccess && last?.leader === to && last.term === term ? last : view;
  }

  #view(id: CourseAddress): View {
    return this.#views.get(id) ?? { term: 0, leader: NO_LEADER };
  }
}
