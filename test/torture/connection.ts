// A client's connection that goes from member to member.
import { setTimeout as delay } from "node:timers/promises";
import { Channel } from "../support/wire/channel.ts";

/** Without it, a client would wait for minutes for a host whose packets are lost. */
export const CONNECT = { timeoutMs: 1000 };

/** At most one channel at a time, to one of the members. */
export class Connection {
  readonly #urls: readonly string[];
  #member: number;
  #channel: Channel | undefined;
  #count = 0;

  /** Begins with the member at `member` in `urls`. */
  constructor(urls: readonly string[], member: number) {
    this.#urls = urls;
    this.#member = member % urls.length;
  }

  /** How many channels there have been. */
  get count(): number {
    return this.#count;
  }

  /**
   * The open channel; undefined after a short while when the member does not answer, the next member's turn comes then.
   */
  async channel(): Promise<Channel | undefined> {
    if (this.#channel?.isOpen === true) return this.#channel;
    this.#channel = await Channel.connect(this.#urls[this.#member] ?? "", CONNECT).catch(() => undefined);
    if (this.#channel === undefined) {
      this.next();
      await delay(20);
    } else this.#count++;
    return this.#channel;
  }

  /** Goes on to the next member. */
  next(): void {
    this.close();
    this.#member = (this.#member + 1) % this.#urls.length;
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
