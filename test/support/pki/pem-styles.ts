// The ways in which editors and shells save and join PEM blocks.

export interface PemStyle {
  readonly name: string;
  /** Whether Go's encoding/pem reads all blocks in this style. */
  readonly isReadByGo: boolean;
  /** Joins blocks, each of which ends with a newline, into a file. */
  readonly join: (blocks: readonly string[]) => Buffer;
}

const BOM = "\ufeff";

const style = (name: string, isReadByGo: boolean, write: (block: string, at: number) => Buffer | string): PemStyle => ({
  name,
  isReadByGo,
  join: (blocks) => Buffer.concat(blocks.map((block, at) => Buffer.from(write(block, at)))),
});

const crlf = (text: string): string => text.replaceAll("\n", "\r\n");

export const PLAIN = style("plain", true, (block) => block);

export const PEM_STYLES: readonly PemStyle[] = [
  PLAIN,
  style("CRLF", true, crlf),
  { name: "no final newline", isReadByGo: true, join: (blocks) => Buffer.from(blocks.join("").trimEnd()) },
  style("text between blocks", true, (block) => `Bag Attributes\n    friendlyName: ENCRYPTED disks\n\n${block}\n`),
  style("a comment in Latin-1", true, (block) => Buffer.from(`# M\u00fcller\n${block}`, "latin1")),
  style("a commented-out copy", true, (block) => `${block.trimEnd().replaceAll(/^/gm, "# ")}\n${block}`),
  style("one line of base64", true, (block) => block.replaceAll(/(?<!-)\n(?!-)/g, "")),
  style("no newline between blocks", false, (block) => block.trimEnd()),
  style("indented", false, (block) => block.replaceAll(/^/gm, "    ")),
  style("a BOM before each block", false, (block) => BOM + crlf(block)),
];
