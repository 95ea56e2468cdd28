// The rules that simulations check, each declared once with its name and its meaning, which failure reports print.
export type { FullRule } from "./full.ts";
export type { JoinRule } from "./join.ts";
export type { Rule, StoryKind } from "./rule.ts";
export type { RunRule } from "./run.ts";
export { findRule, type RuleName } from "./table.ts";
export type { TransportRule } from "./transport.ts";
