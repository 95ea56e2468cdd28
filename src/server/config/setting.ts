// A setting as it was given, before its text is parsed.

/** The text of a setting, and its origin for messages. */
export interface Setting {
  readonly text: string;
  /** "--data-dir", "ETCD_DATA_DIR", or "data-dir in member.yaml". */
  readonly source: string;
}

/** Settings by the names of their flags. */
export interface GatheredSettings {
  readonly settings: ReadonlyMap<string, Setting>;
  /** One line each, for the log. */
  readonly warnings: readonly string[];
}

/** A text in double quotes and on one line, with control characters escaped. */
export function quoted(text: string): string {
  return JSON.stringify(text);
}
