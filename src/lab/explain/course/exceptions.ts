// Parses Python, Node, Java, Go and Rust exceptions from the replicas' stderr.
import type { ReplicaOutputEvent } from "../../trace/index.ts";
import { seconds } from "../text/words.ts";

/** An exception, with the source location from its stack trace. */
export interface PrintedException {
  readonly replica: string;
  readonly at: number;
  /** The exception message, such as "KeyError: 'x'". */
  readonly text: string;
  /** The source location, such as "kv.py, line 93, in append". */
  readonly place: string | undefined;
}

/** Python prints the innermost frame last, and then the exception. */
const PYTHON_HEADER = "Traceback (most recent call last):";
const PYTHON_FRAME = /^\s+File "(?:.*[/\\])?(?<file>[^"/\\]+)", line (?<line>\d+)(?:, in (?<name>\S+))?/;

/**
 * Node, Java and Go print the exception first, and then the innermost frame: "at put (/x/kv.js:12:5)", "at
 * Kv.put(Kv.java:12)" or "/x/kv.go:12".
 */
const STACK_FRAME =
  /^\s+(?:at )?(?:(?<name>\S.*?) ?\()?(?:.*[/\\])?(?<file>[^\s()/\\]+\.\w+):(?<line>\d+)(?::\d+)?\)?(?: \+0x\w+)?$/;
const HEADLINE = /^(?:panic: |fatal error: |Exception in thread |[\w.$]*(?:Error|Exception)\b)/;

/** Node prints the location and the source line before an uncaught exception: "/x/kv.js:12" or "file:///x/kv.mjs:12". */
const NODE_LOCATION = /^(?:file:|[A-Z]:)?[/\\](?:.*[/\\])?(?<file>[^/\\]+\.\w+):(?<line>\d+)$/;

/** Rust prints the location first, and the message on the next line. */
const RUST_PANIC = /^thread '.* panicked at (?:.*[/\\])?(?<file>[^/\\]+):(?<line>\d+):\d+:$/;

/** The maximum number of exceptions to keep. Any further ones are likely to be repeats. */
const EXCEPTIONS_MAX = 1000;

/** A stack trace whose last line has not been seen yet. */
interface OpenTrace {
  readonly at: number;
  /** The exception message. Undefined for Python and Rust, which print it last. */
  readonly text: string | undefined;
  place: string | undefined;
}

/** The exceptions of all replicas. */
export class Exceptions {
  readonly #exceptions: PrintedException[] = [];
  readonly #open = new Map<string, OpenTrace>();
  /** By replica: the location that Node has printed for an exception whose message is still to come. */
  readonly #announced = new Map<string, string | undefined>();

  /** Processes the next line that a replica printed. */
  observe({ replica, at, stream, text }: ReplicaOutputEvent): void {
    if (stream !== "stderr") return;
    const trace = this.#open.get(replica);
    // A syntax error has no "Traceback" line.
    if (text.trimStart() === PYTHON_HEADER || (trace === undefined && PYTHON_FRAME.test(text))) {
      this.#open.set(replica, { at, text: undefined, place: parseLocation(PYTHON_FRAME, text) });
    } else if (RUST_PANIC.test(text)) {
      this.#open.set(replica, { at, text: undefined, place: parseLocation(RUST_PANIC, text) });
    } else if (trace !== undefined && trace.text === undefined) {
      if (/^\s/.test(text)) trace.place = parseLocation(PYTHON_FRAME, text) ?? trace.place;
      else if (text !== "") this.#close(replica, { ...trace, text });
    } else if (NODE_LOCATION.test(text)) {
      this.#announced.set(replica, parseLocation(NODE_LOCATION, text));
    } else if (HEADLINE.test(text)) {
      const place = this.#announced.get(replica);
      this.#announced.delete(replica);
      // The stack of a syntax error shows the code that loaded the file, not the error itself.
      if (place !== undefined && text.startsWith("SyntaxError")) this.#close(replica, { at, text, place });
      else this.#open.set(replica, { at, text, place });
    } else if (trace?.text !== undefined) {
      const place = parseLocation(STACK_FRAME, text);
      // A stack that has only Node's own frames ends with Node's version.
      if (place !== undefined || text.startsWith("Node.js v"))
        this.#close(replica, { ...trace, text: trace.text, place: place ?? trace.place });
    }
  }

  /** The first exception of any replica. */
  get first(): PrintedException | undefined {
    return this.#exceptions[0];
  }

  /**
   * Describes the first exception, unless it came after the end of the run. An exception that is caught, or thrown in a
   * thread, does not stop the replica, so it is easy to miss.
   */
  describeFirst(endedAt: number): string | undefined {
    const { first } = this;
    if (first === undefined || first.at > endedAt) return undefined;
    return `At ${seconds(first.at)}, ${first.replica} printed an exception: ${exceptionText(first)}`;
  }

  /** The last exception that the replica printed within a second of a time. */
  near({ replica, at }: { readonly replica: string; readonly at: number }): PrintedException | undefined {
    return this.#exceptions.findLast((one) => one.replica === replica && Math.abs(one.at - at) < 1000);
  }

  #close(replica: string, { at, text, place }: OpenTrace & { readonly text: string }): void {
    this.#open.delete(replica);
    if (this.#exceptions.length < EXCEPTIONS_MAX) this.#exceptions.push({ replica, at, text, place });
  }
}

export function exceptionText({ text, place }: PrintedException): string {
  return place === undefined ? text : `${text} (${place})`;
}

function parseLocation(pattern: RegExp, text: string): string | undefined {
  const { file, line, name } = pattern.exec(text)?.groups ?? {};
  if (file === undefined) return undefined;
  return `${file}, line ${line}${name === undefined ? "" : `, in ${name}`}`;
}
