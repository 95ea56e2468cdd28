// The replicated state machine: a key-value store, fed by the committed commands in log order.

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * A client's request in the log: a put, or a get that the leader could not serve under its lease. It includes the client
 * and the request id (MID), so that a new leader can respond if the original leader crashes.
 */
export interface Command {
  readonly client: string;
  readonly MID: string;
  readonly key: string;
  /** Absent in a get. */
  readonly value?: string | undefined;
}

/** A command as the log, the messages and the state file keep it. */
export type CommandFields =
  [client: string, MID: string, key: string] | [client: string, MID: string, key: string, value: string];

export function fieldsOfCommand({ client, MID, key, value }: Command): CommandFields {
  return value === undefined ? [client, MID, key] : [client, MID, key, value];
}

export function encodeCommand(command: Command): Uint8Array {
  return encoder.encode(JSON.stringify(fieldsOfCommand(command)));
}

/** The inverse of encodeCommand. It doesn't validate, because commands come from this program's own log. */
export function decodeCommand(command: Uint8Array): Command {
  const [client, MID, key, value] = JSON.parse(decoder.decode(command)) as CommandFields;
  return { client, MID, key, ...(value !== undefined && { value }) };
}

/** Keys and their latest committed values. */
export class CourseStore {
  readonly #values = new Map<string, string>();
  readonly #applied = new Set<string>();

  /** Returns the value of a key, or "" for an unknown key, as the course's protocol requires. */
  get(key: string): string {
    return this.#values.get(key) ?? "";
  }

  /** Applies a command and returns true. Returns false without a change if its MID was applied before. */
  apply({ MID, key, value }: Command): boolean {
    if (this.#applied.has(MID)) return false;
    this.#applied.add(MID);
    if (value !== undefined) this.#values.set(key, value);
    return true;
  }

  /** Whether the command with this MID has been applied. */
  hasApplied(MID: string): boolean {
    return this.#applied.has(MID);
  }
}
