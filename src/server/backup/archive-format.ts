// Recognizes a backup that was compressed or archived, so that it is not reported as damaged.

/** `magic` is hexadecimal. A bbolt file begins with zeros, and has zeros where tar has its magic. */
const FORMATS = [
  { name: "gzip", at: 0, magic: "1f8b08", command: "gunzip" },
  { name: "zip", at: 0, magic: "504b0304", command: "unzip" },
  { name: "zstd", at: 0, magic: "28b52ffd", command: "unzstd" },
  { name: "xz", at: 0, magic: "fd377a585a00", command: "unxz" },
  { name: "bzip2", at: 0, magic: "425a68", command: "bunzip2" },
  { name: "lz4", at: 0, magic: "04224d18", command: "unlz4" },
  { name: "7z", at: 0, magic: "377abcaf271c", command: "7z x" },
  { name: "tar", at: 257, magic: "7573746172", command: "tar -xf" },
];

/** The number of bytes that `archiveProblem` needs from the start of a file. */
export const ARCHIVE_HEADER_BYTES = 512;

/** Explains how to unpack a file that starts with `header`. Returns undefined if it is not a known kind of archive. */
export function archiveProblem(header: Uint8Array): string | undefined {
  const hex = Buffer.from(header).toString("hex");
  const format = FORMATS.find(({ at, magic }) => hex.startsWith(magic, 2 * at));
  return format && `it is an archive in ${format.name} format; unpack it first, for example with ${format.command}`;
}
