// A program's connection to the control socket of a shared member.
import type { Socket } from "node:net";
import { assert } from "../../base/index.ts";
import { encode, type Greeting, type Report, type Request, readMessages } from "../protocol.ts";
import { connectToMember, nameOf, ownIdentity } from "../run/index.ts";

/** A member that reads a large store may be slow to answer. */
const GREETING_MS_MAX = 60_000;

/** It doesn't keep the program alive. */
export class ControlConnection {
  /** Undefined: no member runs, or it was leaving, and has exited. Rejects if it is silent. */
  readonly greeting: Promise<Greeting | undefined>;
  readonly closed: Promise<void>;
  /** Takes the reports that follow an "attach". */
  receive: (report: Report) => void = () => undefined;
  isGreeted = false;
  readonly #socket: Socket;

  /** Throws a system error if `dir` doesn't exist. */
  constructor(dir: string) {
    const { promise, resolve, reject } = Promise.withResolvers<Greeting | undefined>();
    const silent = `the member that runs in ${dir} has not answered for ${GREETING_MS_MAX / 1000} s; resume or kill it`;
    this.#socket = connectToMember(dir, "control").unref();
    // After a stall of this program, the socket is read first.
    const deadline = setTimeout(() => setImmediate(() => reject(new Error(silent))), GREETING_MS_MAX).unref();
    this.greeting = promise.finally(() => clearTimeout(deadline));
    const receive = (report: Report): void => {
      this.isGreeted = true;
      if (report.type === "greeting") resolve(report);
      else this.receive(report);
    };
    this.closed = readMessages(this.#socket, receive).then(() => resolve(undefined));
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Resolves when the connection has closed. */
  send(type: Request["type"]): Promise<void> {
    assert(this.isGreeted, "the member speaks first");
    const request = type === "attach" ? { type, process: nameOf(ownIdentity()) } : { type };
    if (this.#socket.writable) this.#socket.write(encode(request));
    return this.closed;
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
