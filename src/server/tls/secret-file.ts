// --peer-secret-file: one secret per line. The first one is used and all are accepted, so that a secret can be replaced while the members run.
//
// Keelson 0.1 reads every file as UTF-8. From a file in UTF-16 or of random bytes it gets garbled secrets, which work if all members have the same
// file. While such members may be in the cluster, a proof must be made with their reading. So a member uses that reading if 0.1 accepts the file.
// It also accepts the garbled forms of its own secrets, because a peer may have the same secret in UTF-16.
import { ClusterSecret, SECRET_CHARS_MIN } from "../../db/adapters/index.ts";
import { decodeTextFile, InputError } from "../../platform/input/index.ts";
import type { SecuritySettings } from "../config/tls-flags.ts";
import type { FileContents } from "./tls-context.ts";

/** Parses the peer secret file; undefined if none is configured. Throws an Error of one line if a secret is too short or missing. */
export function secretIn(
  files: FileContents,
  { peerSecretFile, allowsInsecurePeers }: Pick<SecuritySettings, "peerSecretFile" | "allowsInsecurePeers">,
): ClusterSecret | undefined {
  if (peerSecretFile === undefined) return undefined;
  const bytes = files.get(peerSecretFile) ?? Buffer.alloc(0);
  const decoded = secretsIn(decode(bytes));
  const [first, ...others] = new Set([...secretsIn(bytes.toString()), ...decoded, ...decoded.flatMap(garbledForms)]);
  if (first === undefined)
    throw new Error(
      `${peerSecretFile} must have a secret of at least ${SECRET_CHARS_MIN} characters, such as the output of "openssl rand -hex 32"`,
    );
  return new ClusterSecret([first, ...others], { isRequired: !allowsInsecurePeers });
}

/** Empty if one of them is too short. */
function secretsIn(text: string): readonly string[] {
  const lines = text.split("\n").map((line) => line.trim());
  const secrets = lines.filter((line) => line !== "");
  return secrets.every(({ length }) => length >= SECRET_CHARS_MIN) ? secrets : [];
}

/** Empty if the bytes are not text. */
function decode(bytes: Buffer): string {
  try {
    return decodeTextFile(bytes);
  } catch (error) {
    if (error instanceof InputError) return "";
    throw error;
  }
}

/** How Keelson 0.1 reads the secret as the first line of a file in UTF-16. Only for ASCII: it maps other characters to one, which is easy to guess. */
function garbledForms(secret: string): readonly string[] {
  if (!/^[ -~]+$/.test(secret)) return [];
  const texts = ["", "\ufeff"].flatMap((mark) => ["", "\n", "\r\n"].map((ending) => mark + secret + ending));
  const files = texts.flatMap((text) => [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()]);
  return files.map((file) => file.toString().replace(/\n.*/s, "").trim());
}
