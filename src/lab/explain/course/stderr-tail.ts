// The last lines that a replica wrote to stderr before it crashed. They show the reason in any programming language.
import type { Recording } from "../recording/recording.ts";
import type { Cause } from "./diagnosis.ts";

const LINES_MAX = 10;

/** Longer lines are shortened in the middle. */
const LINE_CHARACTERS_MAX = 500;

/** A stack frame inside Node.js. Ten of them would displace the error message. */
const NODE_FRAME = /^\s+at (?:.* \()?node:/;

/** Returns the last non-blank lines that the crashed process wrote to stderr, oldest first. */
export function stderrTail(
  recording: Recording,
  crash: { readonly replica: string; readonly event: number },
): readonly string[] {
  const lines: string[] = [];
  for (let number = crash.event - 1; number > 0 && lines.length < LINES_MAX; number--) {
    const event = recording.event(number);
    if (!("replica" in event) || event.replica !== crash.replica) continue;
    if (event.type === "restart") break;
    if (event.type !== "replica-output" || event.stream !== "stderr") continue;
    if (event.text.trim() !== "" && !NODE_FRAME.test(event.text))
      lines.unshift(shortened(event.text.replaceAll("\t", "    ")));
  }
  return lines;
}

/** Returns the text of a cause, followed by the stderr lines of its crash. The caller escapes control characters. */
export function textWithStderr({ text, stderr }: { readonly text: string; readonly stderr?: Cause["stderr"] }): string {
  if (stderr === undefined) return text;
  return [text, "Last lines of stderr:", ...stderr.map((line) => `  ${line}`)].join("\n");
}

function shortened(line: string): string {
  const characters = [...line];
  if (characters.length <= LINE_CHARACTERS_MAX) return line;
  const half = LINE_CHARACTERS_MAX / 2;
  return `${characters.slice(0, half).join("")} ... ${characters.slice(-half).join("")}`;
}
