// Progress requests for quiet watches.
//
// A watch on a quiet key last saw revision 10, and the history is compacted up to 500. If its member fails now, the
// watch resumes at 11 and gets CompactedError, although it missed nothing. Members report progress only every ten
// minutes, so the client asks more often.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Connection } from "../connection/connection.ts";
import type { MemberLink } from "../connection/dial.ts";

/**
 * Whether a progress response never overtakes the events that it covers. etcd fixed that in 3.4.25 and 3.5.8
 * (etcd#15220); with older versions, a watch that trusted it lost events.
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

/** Throws if this version's progress is unreliable. An unknown version passes: it is requested again later. */
export function requireReliableProgress(version: string | undefined): void {
  if (version !== undefined && !hasReliableProgress(version)) throw new NoProgressError(`etcd ${version}`);
}

/** Requests progress after a whole period without a message or a request, so in every second period at most. */
export class ProgressRequests {
  readonly #stop: () => void;
  #isQuiet = true;

  constructor(connection: Connection, link: MemberLink, { everyMs, ask }: { everyMs: number; ask: () => void }) {
    const askIfReliable = async (): Promise<void> => {
      const version = await connection.versionOf(link);
      if (version !== undefined && hasReliableProgress(version)) ask();
    };
    this.#stop = connection.intervals.add(() => {
      if (this.#isQuiet) void askIfReliable();
      // The request counts in place of its answer, which a busy program reads late.
      this.#isQuiet = !this.#isQuiet;
    }, everyMs);
  }

  /** Notes that a message has arrived. */
  heard(): void {
    this.#isQuiet = false;
  }

  close(): void {
    this.#stop();
  }
}
