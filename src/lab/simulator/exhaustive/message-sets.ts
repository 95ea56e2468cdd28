// Sets of messages as bit masks. Each message that is sent during a search gets a number, which is its bit in a bigint.
import type { Message } from "../../../raft/index.ts";

export class MessageSets {
  readonly #messages: Message[] = [];
  readonly #numbers = new Map<string, number>();
  /** The messages to each receiver, and those that prove that a node led a term. */
  readonly #sets = new Map<string, bigint>();

  get size(): number {
    return this.#messages.length;
  }

  /** The set of these messages. */
  setOf(messages: readonly Message[]): bigint {
    return messages.reduce((set, message) => set | (1n << BigInt(this.#numberOf(message))), 0n);
  }

  /** Yields each message of a set, with its bit. */
  *entriesOf(set: bigint): Generator<{ readonly message: Message; readonly bit: bigint }> {
    for (const [number, message] of this.#messages.entries()) {
      const bit = 1n << BigInt(number);
      if ((set & bit) !== 0n) yield { message, bit };
    }
  }

  addressedTo(id: string): bigint {
    return this.#sets.get(id) ?? 0n;
  }

  /** The messages that a node sent as the leader of a term. */
  sentAsLeader(id: string, term: number): bigint {
    return this.#sets.get(`${id} leads ${term}`) ?? 0n;
  }

  #numberOf(message: Message): number {
    const text = JSON.stringify(message);
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    const number = this.#messages.push(message) - 1;
    this.#numbers.set(text, number);
    this.#addTo(message.to, number);
    if (message.type === "AppendEntries") this.#addTo(`${message.from} leads ${message.term}`, number);
    return number;
  }

  #addTo(name: string, number: number): void {
    this.#sets.set(name, (this.#sets.get(name) ?? 0n) | (1n << BigInt(number)));
  }
}
