// Rearranges compiler output so that each token is on its original source line. Stack traces then have correct line
// numbers under every test runner, without relying on the runner's source map support.
import { type ClassBody, type Node, parse, type Token } from "acorn";
import { simple } from "acorn-walk";
import { countWhile } from "../../base/index.ts";
import { NodeModule } from "./node-module.ts";

export interface Output {
  readonly code: string;
  readonly map: string;
}

/** A token of the output. */
interface OutputToken extends Pick<Token, "start" | "end"> {
  text: string;
  /** Its line in the source, from 0. */
  readonly line: number;
  readonly followsSpace: boolean;
  readonly isTemplateText: boolean;
}

/** A line break after these words, or before these operators, changes the meaning or is an error. */
const NO_BREAK_AFTER = /^(return|throw|yield|break|continue|async|await|using)$/;
const NO_BREAK_BEFORE = /^(=>|\+\+|--)$/;

/** Moves each token to its source line. Compilers emit all semicolons, so the existing line breaks can be dropped. */
export function onSourceLines(output: Output): string {
  const pieces = tokenize(output);
  const inOrder = longestNonDecreasing(pieces.map(({ line }) => line));
  let [result, line] = ["", 0];
  for (const [at, piece] of pieces.entries()) {
    const breaks = inOrder.has(at) && mayBreak(pieces[at - 1], piece) ? Math.max(0, piece.line - line) : 0;
    result += ("\n".repeat(breaks) || (piece.followsSpace ? " " : "")) + piece.text;
    line += breaks + piece.text.split("\n").length - 1;
  }
  return result;
}

function mayBreak(before: OutputToken | undefined, after: OutputToken): boolean {
  if (before?.isTemplateText || after.isTemplateText) return false;
  return !NO_BREAK_AFTER.test(before?.text ?? "") && !NO_BREAK_BEFORE.test(after.text);
}

function tokenize({ code, map }: Output): OutputToken[] {
  const tokens: Token[] = [];
  const program = parse(code, { ecmaVersion: "latest", sourceType: "module", locations: true, onToken: tokens });
  const sourceMap = new NodeModule.SourceMap(JSON.parse(map));
  const lineOf = ({ loc }: Node | Token): number => {
    const entry = loc && sourceMap.findEntry(loc.start.line - 1, loc.start.column);
    return entry && "originalLine" in entry ? entry.originalLine : 0;
  };
  const pieces = tokens.map((token, at) => ({
    start: token.start,
    end: token.end,
    text: code.slice(token.start, token.end),
    line: lineOf(token),
    followsSpace: token.start !== tokens[at - 1]?.end,
    isTemplateText: /template/i.test(token.type.label),
  }));
  simple(program, {
    ClassBody: (node) => putConstructorBack(pieces, node, lineOf),
    ReturnStatement: (node) => node.argument && lineOf(node.argument) > lineOf(node) && parenthesize(pieces, node),
  });
  return pieces;
}

/** esbuild moves a constructor with parameter properties to the top of its class. */
function putConstructorBack(
  pieces: OutputToken[],
  { body: [first, ...others] }: ClassBody,
  lineOf: (node: Node) => number,
): void {
  if (first?.type !== "MethodDefinition" || first.kind !== "constructor") return;
  const before = others.findLast((member) => lineOf(member) < lineOf(first));
  if (before === undefined) return;
  const from = pieces.findIndex(({ start }) => start === first.start);
  const moved = pieces.splice(from, pieces.findIndex(({ end }) => end === first.end) + 1 - from);
  pieces.splice(pieces.findIndex(({ end }) => end === before.end) + 1, 0, ...moved);
}

/** esbuild drops the parentheses that let a value begin on the line after its `return`. */
function parenthesize(pieces: readonly OutputToken[], statement: Node): void {
  for (const piece of pieces) {
    if (piece.start === statement.start) piece.text = "return (";
    if (piece.end === statement.end) piece.text = ");";
  }
}

/**
 * Returns the indexes of a longest non-decreasing subsequence. A compiler moves some code, such as the field of a
 * parameter property, to the top of its class. In the lines [1, 9, 2, 3, 9], the first 9 is moved code. Honouring it
 * would push the tokens of lines 2 and 3 down to line 9.
 */
function longestNonDecreasing(lines: readonly number[]): Set<number> {
  type Subsequence = { readonly at: number; readonly line: number; readonly before: Subsequence | undefined };
  const byLength: Subsequence[] = [];
  for (const [at, line] of lines.entries()) {
    const length = countWhile(byLength, (sequence) => sequence.line <= line);
    byLength[length] = { at, line, before: byLength[length - 1] };
  }
  const indexes = new Set<number>();
  for (let sequence = byLength.at(-1); sequence !== undefined; sequence = sequence.before) indexes.add(sequence.at);
  return indexes;
}
