// A client connection that fails over between members in round-robin order.
import { setTimeout as delay } from "node:timers/promises";
import { Channel } from "../support/wire/channel.ts";

/** Without a connect timeout, a client would wait for minutes on a host that drops packets. */
export const CONNECT = { timeoutMs: 1000 };

/** Holds at most one open channel, to one of the members. */
export class Connection {
  readonly #urls: readonly string[];
  #member: number;
  #channel: Channel | undefined;
  #count = 0;

  /** Starts with the member at index `member` in `urls`. */
  constructor(urls: readonly string[], member: number) {
    this.#urls = urls;
    this.#member = member % urls.length;
  }

  /** The number of channels that have been opened so far. */
  get count(): number {
    return this.#count;
  }

  /**
   * Returns the open channel, connecting if necessary. If that fails, selects the next member and returns undefined
   * after a short delay.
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

  /** Closes the channel and selects the next member. */
  next(): void {
    this.close();
    this.#member = (this.#member + 1) % this.#urls.length;
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
