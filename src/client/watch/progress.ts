// How a quiet watch hears how far it has come. Members tell it every ten minutes; the history may be compacted sooner, and a watch that then has to go on at
// another member, from a revision long past, would end with CompactedError, though it missed nothing. So it asks.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Connection } from "../connection/connection.ts";
import type { MemberLink } from "../connection/dial.ts";
import { clearInterval, setInterval } from "../real-time.ts";

/**
 * Whether the answer to such a question never comes before the events that it says were sent. etcd mended that in 3.4.25 and 3.5.8
 * (etcd#15220): before, a watch that believed it lost events.
 */
export function hasReliableProgress(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  if (major !== 3) return major > 3;
  if (minor < 4 || Number.isNaN(patch)) return false;
  return minor > 5 || patch >= (minor === 4 ? 25 : 8);
}

/** A watcher needs answers to progress requests, and its server gives none that can be trusted. */
export class NoProgressError extends RpcError {
  /** `server`: a name for it, such as "etcd 3.4.23". */
  constructor(server: string) {
    super("unimplemented", `${server} doesn't tell when a history is complete`);
  }
}

/** Throws if a member of this version can't be asked. One that didn't tell its version will be asked for it again. */
export function requireReliableProgress(version: string | undefined): void {
  if (version !== undefined && !hasReliableProgress(version)) throw new NoProgressError(`etcd ${version}`);
}

/** Asks through one stream, as long as nothing is heard on it. */
export class ProgressRequests {
  readonly #timer: NodeJS.Timeout;
  #isQuiet = true;

  constructor(connection: Connection, link: MemberLink, { everyMs, ask }: { everyMs: number; ask: () => void }) {
    const askIfReliable = async (): Promise<void> => {
      const version = await connection.versionOf(link);
      if (version !== undefined && hasReliableProgress(version)) ask();
    };
    this.#timer = setInterval(() => {
      if (this.#isQuiet) void askIfReliable();
      this.#isQuiet = true;
    }, everyMs).unref();
  }

  /** A message has come. */
  heard(): void {
    this.#isQuiet = false;
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
