// Distinguishes harmless unknown fields in a history from misspellings that would change the verdict.
//
// Most fields are optional, and their absence has a meaning. Without `return`, an operation may never have happened, so
// a history that uses `end` instead always passes. Without `output`, a read returned nil, so a correct read that uses
// `result` fails.
//
// An unknown field is therefore suspect if its record lacks a field that matters or that has a similar name. The
// suspicion is cleared if any record has both fields: if line 1 has `node` and `return`, then `node` is not a
// misspelling of `return` on line 2. A suspect that is never cleared makes the history malformed. All other unknown
// fields share one warning.

import { similarNames } from "../../../base/index.ts";
import { excerpt, HistoryFormatError } from "./format-error.ts";
import type { HistoryWarning } from "./warnings.ts";

/** The field names of one record, and what its format expects of it. */
export interface RecordFields {
  readonly line: number;
  readonly names: readonly string[];
  /** The names that the format reads in such a record. */
  readonly known: readonly string[];
  /** Known fields whose absence changes what this record means. */
  readonly needed: readonly string[];
  /** A known field that this record needs if any other record has it. */
  readonly neededIfUsed?: string | undefined;
}

interface Suspect {
  readonly unknown: string;
  readonly missing: string;
  readonly line: number;
  /** If false, the suspect counts only if another record uses the missing field. */
  readonly isCertain: boolean;
}

/** A message lists at most this many names. */
const LISTED_MAX = 8;

/** The unknown fields of one history. */
export class UnknownFields {
  readonly #formatName: (name: string) => string;
  readonly #firstLines = new Map<string, number>();
  /** Keyed by the known and the unknown field name, in line order. */
  readonly #suspects = new Map<string, Suspect>();
  readonly #cleared = new Set<string>();
  readonly #used = new Set<string>();
  /** Caches name similarity by unknown and known name, because the same names recur in every record. */
  readonly #resemblances = new Map<string, Map<string, boolean>>();
  #latest: { readonly line: number; readonly names: readonly string[] } | undefined;

  /** `formatName` formats a field name in the syntax of the file format. */
  constructor(formatName: (name: string) => string = excerpt) {
    this.#formatName = formatName;
  }

  add({ line, names, known, needed, neededIfUsed }: RecordFields): void {
    if (neededIfUsed !== undefined && names.includes(neededIfUsed)) this.#used.add(neededIfUsed);
    const unknownNames = names.filter((name) => !known.includes(name));
    this.#latest = { line, names: unknownNames };
    for (const unknown of unknownNames) {
      if (!this.#firstLines.has(unknown)) this.#firstLines.set(unknown, line);
      for (const field of known) {
        const isCertain = needed.includes(field) || this.#resembles(unknown, field);
        if (!isCertain && field !== neededIfUsed) continue;
        const pair = `${field} ${unknown}`;
        if (names.includes(field)) this.#cleared.add(pair);
        else if (!this.#suspects.has(pair)) this.#suspects.set(pair, { unknown, missing: field, line, isCertain });
      }
    }
  }

  /** An error about the latest record, extended by that record's unknown fields: one of them may be the cause. */
  explain(error: HistoryFormatError): HistoryFormatError {
    if (this.#latest?.line !== error.line || this.#latest.names.length === 0) return error;
    return new HistoryFormatError(
      error.line,
      `${error.reason}; it has the ${this.#describeFields(this.#latest.names)}`,
    );
  }

  /**
   * The warning about all unknown fields, if there are any. Throws HistoryFormatError for a suspect that was not
   * cleared.
   */
  conclude(): readonly HistoryWarning[] {
    const suspects = [...this.#suspects]
      .filter(([pair, { missing, isCertain }]) => !this.#cleared.has(pair) && (isCertain || this.#used.has(missing)))
      .map(([, suspect]) => suspect);
    const [earliest] = suspects;
    if (earliest !== undefined) throw this.#misspellingError(suspects.filter(({ line }) => line === earliest.line));
    const [line] = this.#firstLines.values();
    return line === undefined
      ? []
      : [{ line, reason: `ignoring the ${this.#describeFields([...this.#firstLines.keys()])}` }];
  }

  /** Builds the error for the suspects of one line. Prefers similar names, which are the most likely typos. */
  #misspellingError(suspects: readonly Suspect[]): HistoryFormatError {
    const similar = suspects.filter(({ unknown, missing }) => this.#resembles(unknown, missing));
    const reported = similar.length > 0 ? similar : suspects;
    const unknown = [...new Set(reported.map((suspect) => suspect.unknown))];
    const missing = [...new Set(reported.map((suspect) => this.#formatName(suspect.missing)))].join(" and no ");
    const advice = unknown.length === 1 ? "rename or remove it" : "rename or remove them";
    return new HistoryFormatError(
      suspects[0]?.line ?? 1,
      `${this.#describeFields(unknown)}, and no ${missing}: ${advice}`,
    );
  }

  #resembles(unknown: string, field: string): boolean {
    const byField = this.#resemblances.get(unknown) ?? new Map<string, boolean>();
    const cached = byField.get(field);
    if (cached !== undefined) return cached;
    const resembles = similarNames(unknown.trim(), [field]).length > 0;
    this.#resemblances.set(unknown, byField.set(field, resembles));
    return resembles;
  }

  #describeFields(names: readonly string[]): string {
    const listed = names.slice(0, LISTED_MAX).map(this.#formatName).join(", ");
    const more = names.length > LISTED_MAX ? ` and ${names.length - LISTED_MAX} more` : "";
    return `unknown ${names.length === 1 ? "field" : "fields"} ${listed}${more}`;
  }
}
