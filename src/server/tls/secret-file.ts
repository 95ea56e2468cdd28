// Parses --peer-secret-file, which has one secret per line. A member authenticates with the first secret and accepts
// all of them, so that secrets can be rotated without downtime. A line that starts with # is a comment, unless the file
// has no other lines, because a random secret may also start with #.
//
// Keelson 0.1 decodes every file as UTF-8. A UTF-16 or binary file gives it garbled secrets, which still work if all
// members have the same file. To stay compatible, a member authenticates with the same garbled secret if 0.1 would
// accept the file. It also accepts the garbled forms of its own secrets, because a peer may have the same secret in a
// UTF-16 file.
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
  const bytes = files.get(peerSecretFile) ?? Buffer.alloc(0);
  const [raw, decoded] = [linesOf(bytes.toString()), linesOf(decode(bytes))];
  const lines = decoded.length > 0 ? decoded : raw;
  const hasComments = lines.some(isComment) && !lines.every(isComment);
  const everyLine = [...secretsIn(raw), ...withGarbledForms(secretsIn(decoded))];
  const [first, ...others] = new Set(hasComments ? nonCommentSecrets({ raw, decoded }) : everyLine);
  if (first === undefined)
    throw new Error(
      `${peerSecretFile} must have a secret of at least ${SECRET_CHARS_MIN} characters on one line, such as the output of "openssl rand -hex 32"; ${describeProblem(lines)}`,
    );
  const legacy = hasComments ? everyLine : [];
  const warning =
    legacy.length > 0 ? commentWarning(lines) : proseWarning(hasComments ? withoutComments(lines) : lines);
  if (warning !== undefined) warn?.(`--peer-secret-file ${peerSecretFile}, ${warning}`);
  return new ClusterSecret([first, ...others], { isRequired: !allowsInsecurePeers, legacy });
}

function linesOf(content: string): readonly Line[] {
  return content
    .split("\n")
    .map((line, index) => ({ number: index + 1, text: line.trim() }))
    .filter(({ text }) => text !== "");
}

/** If UTF-16 is decoded as UTF-8, a mangled byte order mark or a zero byte may precede the #. */
function isComment({ text }: Line): boolean {
  return /^[\s\0\ufffd]*#/.test(text);
}

function withoutComments(lines: readonly Line[]): readonly Line[] {
  return lines.filter((line) => !isComment(line));
}

/** Prefers the correctly decoded lines, because decoding UTF-16 as UTF-8 may split a comment in two. */
function nonCommentSecrets({ raw, decoded }: Record<"raw" | "decoded", readonly Line[]>): readonly string[] {
  const secrets = secretsIn(withoutComments(decoded));
  return secrets.length > 0 ? withGarbledForms(secrets) : secretsIn(withoutComments(raw));
}

/** Returns the lines as secrets, or none if any line is too short. */
function secretsIn(lines: readonly Line[]): readonly string[] {
  return lines.some(isShort) ? [] : lines.map(({ text }) => text);
}

function isShort({ text }: Line): boolean {
  return text.length < SECRET_CHARS_MIN;
}

function describeProblem(lines: readonly Line[]): string {
  const short = withoutComments(lines).find(isShort) ?? lines.find(isShort);
  if (short === undefined) return "it is empty";
  return `line ${short.number} ${isComment(short) ? "is only a comment" : `has only ${short.text.length}`}`;
}

function commentWarning(lines: readonly Line[]): string {
  return (
    `${formatLineNumbers(lines.filter(isComment))}: a # comment cannot be used to join the cluster, ` +
    "but anyone who knows it can still impersonate an existing member, " +
    "because releases before 0.3 use it as a secret. Remove it once all members run 0.3 or newer, and share the same secret"
  );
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

function withGarbledForms(secrets: readonly string[]): readonly string[] {
  return [...secrets, ...secrets.flatMap(garbledForms)];
}

/** Empty if the bytes are not text. */
function decode(bytes: Buffer): string {
  try {
    return decodeTextFile(bytes, { bytesMax: SETTINGS_BYTES_MAX });
  } catch (error) {
    if (error instanceof InputError) return "";
    throw error;
  }
}

/**
 * Returns the strings that Keelson 0.1 would read if the secret were the first line of a UTF-16 file. Only ASCII
 * secrets qualify, because 0.1 decodes other characters as the same replacement character, which is easy to guess.
 */
function garbledForms(secret: string): readonly string[] {
  if (!/^[ -~]+$/.test(secret)) return [];
  const texts = ["", "\ufeff"].flatMap((bom) => ["", "\n", "\r\n"].map((ending) => bom + secret + ending));
  const files = texts.flatMap((text) => [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()]);
  return files.map((file) => file.toString().replace(/\n.*/s, "").trim());
}
