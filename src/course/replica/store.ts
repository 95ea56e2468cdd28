// The replicated state machine: a key-value store, fed by the committed commands in log order.

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * The log command for a client's put. It includes the client and the request id (MID), so that a new leader can respond
 * if the original leader crashes.
 */
export interface Command {
  readonly client: string;
  readonly MID: string;
  readonly key: string;
  readonly value: string;
}

/** The command as the log keeps it: the JSON of [client, MID, key, value]. */
export function encodeCommand({ client, MID, key, value }: Command): Uint8Array {
  return encoder.encode(JSON.stringify([client, MID, key, value]));
}

/** The inverse of encodeCommand. It doesn't validate, because commands come from this program's own log. */
export function decodeCommand(command: Uint8Array): Command {
  const [client, MID, key, value] = JSON.parse(decoder.decode(command)) as [string, string, string, string];
  return { client, MID, key, value };
}

/** Keys and their latest committed values. */
export class CourseStore {
  readonly #values = new Map<string, string>();
  readonly #applied = new Set<string>();

  /** Returns the value of a key, or "" for an unknown key, as the course's protocol requires. */
  get(key: string): string {
    return this.#values.get(key) ?? "";
  }

  /** Applies a put and returns true. Returns false without a change if a put with this MID was applied before. */
  put({ MID, key, value }: Command): boolean {
    if (this.#applied.has(MID)) return false;
    this.#applied.add(MID);
    this.#values.set(key, value);
    return true;
  }

  /** Whether the put with this MID has been applied. */
  hasApplied(MID: string): boolean {
    return this.#applied.has(MID);
  }
}
