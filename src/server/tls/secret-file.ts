// Parses --peer-secret-file, which has one secret per line. A member authenticates with the first secret and accepts
// all of them, so that secrets can be rotated without downtime. A line that starts with # is a comment, unless the file
// has no other lines and no spaces, because a random secret may also start with #.
import { ClusterSecret, SECRET_CHARS_MIN } from "../../db/adapters/index.ts";
import { decodeTextFile, InputError, SETTINGS_BYTES_MAX } from "../../platform/input/index.ts";
import type { SecuritySettings } from "../config/tls-flags.ts";
import type { FileContents } from "./tls-context.ts";

/** A line that isn't empty. */
interface Line {
  readonly number: number;
  readonly text: string;
}

/**
 * Parses the peer secret file; undefined if none is configured. Throws a one-line error if a secret is too short or
 * missing. Errors and warnings name lines, but never quote them.
 */
export function parseSecretFile(
  files: FileContents,
  { peerSecretFile, allowsInsecurePeers }: Pick<SecuritySettings, "peerSecretFile" | "allowsInsecurePeers">,
  warn?: (text: string) => void,
): ClusterSecret | undefined {
  if (peerSecretFile === undefined) return undefined;
  const all = linesOf(decode(peerSecretFile, files));
  const mayBeRandom = all.every((line) => isComment(line) && !/\s/.test(line.text));
  const lines = mayBeRandom ? all : all.filter((line) => !isComment(line));
  const [first, ...others] = lines.map(({ text }) => text);
  const short = lines.find(({ text }) => text.length < SECRET_CHARS_MIN);
  if (first === undefined || short !== undefined)
    throw new Error(
      `${peerSecretFile} must have a secret of at least ${SECRET_CHARS_MIN} characters on one line, such as the output of "openssl rand -hex 32"; ${describeProblem(short ?? all[0])}`,
    );
  const warning = proseWarning(lines);
  if (warning !== undefined) warn?.(`--peer-secret-file ${peerSecretFile}, ${warning}`);
  return new ClusterSecret([first, ...others], { isRequired: !allowsInsecurePeers });
}

function linesOf(content: string): readonly Line[] {
  return content
    .split("\n")
    .map((line, index) => ({ number: index + 1, text: line.trim() }))
    .filter(({ text }) => text !== "");
}

function isComment({ text }: Line): boolean {
  return text.startsWith("#");
}

function describeProblem(line: Line | undefined): string {
  if (line === undefined) return "it is empty";
  const advice = line.text.includes("\r") ? "; end lines with LF or CRLF, not with CR alone" : "";
  return `line ${line.number} ${isComment(line) ? "is only a comment" : `has only ${line.text.length}`}${advice}`;
}

/** A generated secret has no spaces. One line with spaces may be a passphrase. */
function proseWarning(secrets: readonly Line[]): string | undefined {
  const prose = secrets.filter((line) => isComment(line) || (secrets.length > 1 && line.text.includes(" ")));
  if (prose.length === 0) return undefined;
  return `${formatLineNumbers(prose)}: this looks like a comment, but is used as a secret that allows joining the cluster. If it can be guessed, replace it`;
}

function formatLineNumbers(lines: readonly Line[]): string {
  return lines.map(({ number }) => `line ${number}`).join(", ");
}

function decode(file: string, files: FileContents): string {
  try {
    return decodeTextFile(files.get(file) ?? Buffer.alloc(0), { bytesMax: SETTINGS_BYTES_MAX });
  } catch (error) {
    throw error instanceof InputError ? new Error(`${file}: ${error.message}`, { cause: error }) : error;
  }
}
