// The rules that simulations check, each declared once with its name and its meaning, which failure reports print.
//
// A wrong decision to destroy something, such as a lease, log entries or a data directory, often harms a client only by
// coincidence, so the rules check these decisions directly. Likewise, Raft hides most transport bugs, so `full` and
// `join` compare the messages that were sent with those that were received.
//
// To add a rule, declare it in this directory, with a `meaning` for the failure report. The checks for `core` and
// `members` are implemented in ../simulator/invariants/.
export type { FullRule } from "./full.ts";
export type { JoinRule } from "./join.ts";
export type { Rule, StoryKind } from "./rule.ts";
export type { RunRule } from "./run.ts";
export { findRule, type RuleName } from "./table.ts";
export type { TransportRule } from "./transport.ts";
