// The error for a failed DNS lookup. It uses the same error codes as Node's resolver.

const REASONS = {
  "not-found": ["ENOTFOUND", "no such host"],
  failed: ["EAI_AGAIN", "the name servers refused or failed the query"],
  silent: ["EAI_AGAIN", "the name servers did not answer"],
} as const;

export type LookupProblem = keyof typeof REASONS;

export class LookupError extends Error {
  override readonly name = "LookupError";
  readonly problem: LookupProblem;
  readonly code: string;
  /** Marks it as a system error rather than a bug. */
  readonly syscall = "lookup";

  constructor(host: string, problem: LookupProblem) {
    const [code, reason] = REASONS[problem];
    super(`cannot resolve ${host}: ${reason} (${code})`);
    this.problem = problem;
    this.code = code;
  }
}
