// npm's `postpack` script: replaces the links into src/ and test/ with plain paths in the tarball, because the package
// has neither. Editing the tarball instead of the pages leaves the clone unchanged, even if packing fails halfway.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";

/** The only pages that link to source files. */
const PAGES = ["README.md", "CONTRIBUTING.md", "docs/course/course.md", "docs/internals/testing.md"];
/** A tar archive consists of blocks. Each file has one header block, followed by its content, padded with zeros. */
const BLOCK_BYTES = 512;
/** The byte ranges of a header's fields. Numbers are in octal. */
const NAME = [0, 100] as const;
const SIZE = [124, 136] as const;
const CHECKSUM = [148, 156] as const;

function unlinkSources(markdown: string): string {
  return markdown.replaceAll(/\[([^\]]+)\]\((?:\.\.\/)*((?:src|test)\/[^)]+)\)/g, "$1 (`$2`)");
}

/** Returns the archive with the text of one file changed. Throws if the archive has no such file. */
function editFile(archive: Buffer, name: string, edit: (text: string) => string): Buffer {
  for (let start = 0; start < archive.length;) {
    const contentStart = start + BLOCK_BYTES;
    const header = archive.subarray(start, contentStart);
    const size = Number.parseInt(header.toString("ascii", ...SIZE), 8);
    const end = contentStart + paddedSize(size);
    if (header.toString("utf8", ...NAME).startsWith(`${name}\0`)) {
      const text = edit(archive.toString("utf8", contentStart, contentStart + size));
      return Buffer.concat([archive.subarray(0, start), entryOf(header, Buffer.from(text)), archive.subarray(end)]);
    }
    start = end;
  }
  throw new Error(`the tarball does not contain ${name}`);
}

/** Returns the blocks of a file that keeps the name, mode and time in `oldHeader`, but has new content. */
function entryOf(oldHeader: Buffer, content: Buffer): Buffer {
  const entry = Buffer.alloc(BLOCK_BYTES + paddedSize(content.length));
  entry.set(oldHeader);
  entry.set(content, BLOCK_BYTES);
  writeNumber(entry, SIZE, content.length);
  // The checksum is the sum of the header's bytes, with spaces in place of the checksum itself.
  entry.fill(" ", CHECKSUM[0], CHECKSUM[1]);
  const checksum = entry.subarray(0, BLOCK_BYTES).reduce((sum, byte) => sum + byte, 0);
  writeNumber(entry, CHECKSUM, checksum);
  return entry;
}

function writeNumber(header: Buffer, [start, end]: readonly [number, number], value: number): void {
  header.write(`${value.toString(8).padStart(end - start - 1, "0")}\0`, start, "ascii");
}

function paddedSize(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

const { INIT_CWD = ".", npm_command, npm_config_dry_run, npm_config_pack_destination = "." } = process.env;
const { name, version } = JSON.parse(readFileSync("package.json", "utf8"));
const tarball = path.resolve(INIT_CWD, npm_config_pack_destination, `${name}-${version}.tgz`);

// `npm publish` and a dry run keep their tarball in memory, so a file of that name would be from an earlier run.
if (npm_command === "pack" && npm_config_dry_run !== "true" && existsSync(tarball)) {
  let archive: Buffer = gunzipSync(readFileSync(tarball));
  for (const page of PAGES) archive = editFile(archive, `package/${page}`, unlinkSources);
  writeFileSync(tarball, gzipSync(archive, { level: 9 }));
  console.error(`Rewrote the links into src/ in ${tarball}. The checksums that npm prints are from before this step.`);
} else {
  console.error("warning: the links into src/ were not rewritten; run npm pack, and publish its tarball");
}
