// The differences that each version accepts. README.md explains which differences qualify.

export interface AcceptedDifference {
  /** The earlier releases that behave differently. */
  readonly comparedWith: readonly string[];
  /** A filter, as on the command line. */
  readonly cells: string;
  /** The accepted regressions, as the report names them. Any other regression in these cells is still reported. */
  readonly regressions: readonly string[];
  readonly reason: string;
}

/** The key is the version of the build under test. */
export const ACCEPTED: Readonly<Record<string, readonly AcceptedDifference[]>> = {
  "0.6.1": [],
};
