// Saves the trace viewer and its content as one HTML file.
import { writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { messageOf } from "../../base/index.ts";
import { savedPage } from "../../lab/trace/index.ts";
import { ConfigError } from "../flags.ts";
import { requireBuilt } from "./require-built.ts";

/** In Base64, more would exceed Node's maximum string length. */
const GZIPPED_BYTES_MAX = 400_000_000;

export interface PageToWrite {
  /** The title of the content. */
  readonly name: string;
  readonly kind: "trace" | "violation";
  /** Plain or gzipped. */
  readonly content: Uint8Array;
  readonly file: string;
  /** The flag that named the file, for errors. */
  readonly flag: string;
}

/** Returns the size of the page in bytes. Throws ConfigError when the file can't be written. */
export async function writePage({ name, kind, content, file, flag }: PageToWrite): Promise<number> {
  const isGzipped = content[0] === 0x1f && content[1] === 0x8b;
  const gzipped = isGzipped ? content : gzipSync(content);
  if (gzipped.length > GZIPPED_BYTES_MAX)
    throw new ConfigError(`${name}: larger than ${GZIPPED_BYTES_MAX} bytes when gzipped, the limit for an HTML file`);
  const base64 = Buffer.from(gzipped).toString("base64");
  const script = (await requireBuilt("trace.js")).body.toString();
  const page = Buffer.from(savedPage({ name, kind, content: base64, script }));
  try {
    writeFileSync(file, page);
  } catch (error) {
    throw new ConfigError(`${flag} ${file}: ${messageOf(error)}`);
  }
  return page.length;
}
