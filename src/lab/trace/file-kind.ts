// Recognizes a file by its first bytes, so that a reader can name an intact file of another kind instead of calling it
// corrupt, and so that an output replaces only a file of its own kind. This is a heuristic: never use it to accept an
// input.
import { shellWords } from "../../base/index.ts";
import { READABLE_VERSIONS } from "./event.ts";

/** The number of bytes that `wrongKindText` needs, after decompression. */
export const FILE_HEAD_BYTES = 16 * 1024;

/** "vague" is a file of which little is known, such as any JSON. A reader's own error may say more about it. */
export type FileKind = "trace" | "newer-trace" | "scenario" | "history" | "report" | "other" | "vague";

/** What a reader expects, as in "not a trace", and the kinds of files for which it reports its own errors. */
export interface ExpectedFile {
  readonly noun: string;
  readonly kinds: readonly FileKind[];
}

interface Signature {
  readonly kind: FileKind;
  /** Matches the head of the file, with one character for each byte. */
  readonly pattern: RegExp;
  readonly noun: string;
  /** A sentence that says how to open the file. FILE stands for its name. */
  readonly advice?: string;
}

const format = (name: string): RegExp =>
  new RegExp(`^\\s*(?://[^\\n]*\\n\\s*)*\\{.*?"format"\\s*:\\s*"keelson-${name}"`, "s");
const OPEN_RUN = "To see the run, pass its directory to: keelson trace view";

/** The first match counts. */
const SIGNATURES: readonly Signature[] = [
  { kind: "trace", pattern: format("trace"), noun: "a trace", advice: "Open it with: keelson trace view FILE" },
  {
    kind: "scenario",
    pattern: /^\/\/ Playground: /,
    noun: "a scenario",
    advice: "Open it with: keelson playground FILE",
  },
  {
    kind: "scenario",
    pattern: new RegExp(`^// Shrunk from seed |${format("scenario").source}`, "s"),
    noun: "a scenario",
    advice: "Open it with: keelson playground FILE, or keelson replay FILE",
  },
  {
    kind: "report",
    pattern: format("simulation-report"),
    noun: "a report of keelson simulate",
    advice: "Print it with: keelson merge FILE",
  },
  {
    kind: "report",
    pattern: format("course-report"),
    noun: "a report of keelson course",
    advice: "Print it with: keelson merge FILE",
  },
  { kind: "other", pattern: format("steps-report"), noun: "a report of keelson course steps", advice: OPEN_RUN },
  {
    kind: "other",
    pattern: /^\{\s*"config":.*"passed":|^\{\s*"outcome":/s,
    noun: "the result of a course run",
    advice: OPEN_RUN,
  },
  {
    kind: "other",
    pattern: /^# keelson course log /,
    noun: "the log of a course run",
    advice: "Print it with: keelson course log FILE",
  },
  {
    kind: "other",
    pattern: /^\{"keelson":"course-state"/,
    noun: "the state file of a course replica",
    advice: OPEN_RUN,
  },
  {
    kind: "other",
    pattern: /^\{\s*"output":.*"stdout_visibility":|^\{\n {2}"output": "[^}]*$/s,
    noun: "a Gradescope report",
    advice: OPEN_RUN,
  },
  { kind: "other", pattern: /^<\?xml[^>]*>\s*<testsuite/, noun: "a JUnit report", advice: OPEN_RUN },
  { kind: "other", pattern: /^<!doctype html/i, noun: "an HTML page", advice: "Open it directly in a browser." },
  { kind: "other", pattern: /^\{"displayTimeUnit":/, noun: "a Perfetto export", advice: "Open it in Perfetto." },
  { kind: "other", pattern: /^sequenceDiagram\s/, noun: "a Mermaid diagram", advice: "Open it in Mermaid." },
  { kind: "other", pattern: /^\(\?<seconds>/, noun: "a ShiViz log", advice: "Open it in ShiViz." },
  {
    kind: "history",
    pattern: /^[\s[]*\{[^{}]*"(?:process|f)"\s*:|^(?!\s*\{\s*").*?:invoke\b/s,
    noun: "a history",
    advice: "Check it with: keelson check FILE --html violation.html",
  },
  {
    kind: "other",
    pattern: /^\{"key\w*":"[^"]*","value\w*":"[^\n]*"\}\r?\n/,
    noun: "an export of keys",
    advice: "Load it with: keelson import FILE",
  },
  {
    kind: "other",
    pattern: /^.{16}\xed\xda\f\xed/s,
    noun: "a database backup",
    advice: "Restore it with: keelson snapshot restore FILE",
  },
  { kind: "other", pattern: /^(?:KWAL|KSNA|KMRK)\r\n/, noun: "a file of a member's data directory" },
  { kind: "other", pattern: /^SQLite format 3/, noun: "an SQLite database" },
  { kind: "other", pattern: /^-----BEGIN /, noun: "a certificate or key" },
  { kind: "other", pattern: /^\x89PNG/, noun: "a PNG image" },
  { kind: "other", pattern: /^\xff\xd8\xff/, noun: "a JPEG image" },
  { kind: "other", pattern: /^%PDF-/, noun: "a PDF document" },
  { kind: "vague", pattern: /^(?:\xff\xfe|\xfe\xff)/, noun: "UTF-16 text", advice: "Save it as UTF-8." },
  { kind: "vague", pattern: /^[^\0]+\0+[^\0]/, noun: "a binary file" },
  // A trace that has lost its first line begins with an event, and is corrupt.
  { kind: "vague", pattern: /^\s*(?:\{\s*"(?!type"|at")|\[\s*[{"\]]|\{\s*\})/, noun: "another kind of JSON file" },
];

/** A replica prints what it likes, so only the name identifies its log. */
const LOG: Signature = { kind: "vague", pattern: /\.log$/, noun: "a log file", advice: OPEN_RUN };

/**
 * Returns a message such as "a.json is a report of keelson course, not a trace. Print it with: keelson merge a.json".
 * Returns undefined if the file is of an expected kind, or is not recognized.
 */
export function wrongKindText(
  file: { readonly name: string; readonly head: Uint8Array },
  expected: ExpectedFile,
): string | undefined {
  const { name, head } = file;
  const text = textOf(head);
  const signature = SIGNATURES.find(({ pattern }) => pattern.test(text)) ?? (LOG.pattern.test(name) ? LOG : undefined);
  if (signature === undefined) return undefined;
  const version = signature.kind === "trace" ? Number(/"version"\s*:\s*(\d+)/.exec(text)?.[1]) : 0;
  const isNewer = version > Math.max(...READABLE_VERSIONS);
  if (expected.kinds.includes(isNewer ? "newer-trace" : signature.kind)) return undefined;
  if (isNewer)
    return `${name} is a trace of a newer Keelson, in format version ${version}. Upgrade Keelson to open it.`;
  const advice = signature.advice?.split("FILE").join(shellWords([name]));
  return `${name} is ${signature.noun}, not ${expected.noun}.${advice === undefined ? "" : ` ${advice}`}`;
}

/** The kinds of file that commands write, by noun. A file that ends within its kind's first bytes has no signature. */
const FIRST_BYTES = {
  "a trace": '{"type":"run","at":0,"format":"keelson-trace"',
  "a scenario": "// Shrunk from seed ",
  "a report of keelson simulate": '{\n  "format": "keelson-simulation-report"',
  "a report of keelson course": '{\n  "format": "keelson-course-report"',
  "a report of keelson course steps": '{\n  "format": "keelson-steps-report"',
  "a Gradescope report": '{\n  "output": "',
  "a JUnit report": '<?xml version="1.0" encoding="UTF-8"?>\n<testsuite',
  "an HTML page": "<!doctype html",
  "a Perfetto export": '{"displayTimeUnit":',
  "a Mermaid diagram": "sequenceDiagram\n",
  "a ShiViz log": "(?<seconds>",
} as const;

export type OutputKind = keyof typeof FIRST_BYTES;

/** Returns a noun such as "a history", or undefined if the file is of one of `kinds`, even if it is truncated. */
export function otherKindOf(head: Uint8Array, kinds: readonly OutputKind[]): string | undefined {
  const text = textOf(head);
  const noun = SIGNATURES.find(({ pattern }) => pattern.test(text))?.noun ?? "another kind of file";
  return kinds.some((kind) => kind === noun || FIRST_BYTES[kind].startsWith(text)) ? undefined : noun;
}

function textOf(head: Uint8Array): string {
  return String.fromCharCode(...head.subarray(0, FILE_HEAD_BYTES)).replace(/^\xef\xbb\xbf/, "");
}
