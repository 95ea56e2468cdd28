// The types that declare a rule: a property that simulations check, with the texts that explain its violation.

/** Rules by name. Traces, reports and scenario files store the names, so a name never changes. */
export type RuleFamily = Readonly<Record<string, Rule>>;

export interface Rule {
  /** The property that must hold, as a sentence. Failure reports print it. */
  readonly meaning: string;
  /** The template that explains a violation. By default, the explanation lists the chain of events that led to it. */
  readonly story?: StoryKind;
  /** Set if clients can observe a violation. The explanation then includes a linearizability check of their history. */
  readonly isAboutAnswers?: true;
  /** The wording for explanations. If omitted, an explanation quotes the name, the violation's detail and `meaning`. */
  readonly words?: RuleWording;
}

/** The explanation templates. For each one, `lab/explain` has a function that builds the explanation from a trace. */
export type StoryKind =
  "election" | "vote" | "entry" | "old-term-commit" | "minority-commit" | "read" | "answer" | "duplicate" | "stall";

/** The wording of a violation for a reader who is learning Raft. Related rules share it. */
export interface RuleWording {
  /** The property that the rule protects: "fresh reads". */
  readonly name: string;
  /** A description of the violation, worded to follow a replica's name in a sentence. */
  readonly did: string;
  /** The consequence of the violation. */
  readonly harm: string;
  /** Advice for the author of the replica. */
  readonly toChange: string;
  /** The section of the Raft paper. */
  readonly paper?: string;
}
