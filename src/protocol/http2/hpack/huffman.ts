// The Huffman code of header strings (RFC 7541, Appendix B). It is canonical, so the code lengths define it.

/** The code length in bits for each byte value. Index 256 is the end-of-string (EOS) symbol. */
const CODE_BITS: readonly number[] = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28,
  28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6,
  5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23,
  22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22,
  23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26,
  20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27,
  27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27,
  27, 27, 27, 26, 30,
];

const END_OF_STRING = 256;
/** The last byte is padded with a prefix of the EOS code: at most seven 1 bits. */
const PADDING_BITS_MAX = 7;

/**
 * The decoding tree, built on first use. The children of node n are at indexes 2n and 2n + 1. A leaf is stored as the
 * bitwise complement of its symbol.
 */
let codes: Int16Array | undefined;

/** Decodes `bytes[from..to)`. Returns undefined if the encoding is invalid. */
export function decodeHuffman(bytes: Uint8Array, { from, to }: { from: number; to: number }): string | undefined {
  codes ??= codeTree();
  let text = "";
  let node = 0;
  let pending = 0;
  let onlyOnes = true;
  for (let at = from; at < to; at++) {
    const byte = bytes[at] ?? 0;
    for (let shift = 7; shift >= 0; shift--) {
      const bit = (byte >> shift) & 1;
      const next = codes[2 * node + bit] ?? 0;
      pending++;
      onlyOnes &&= bit === 1;
      if (next >= 0) {
        node = next;
        continue;
      }
      if (~next === END_OF_STRING) return undefined;
      text += String.fromCharCode(~next);
      node = 0;
      pending = 0;
      onlyOnes = true;
    }
  }
  return pending <= PADDING_BITS_MAX && onlyOnes ? text : undefined;
}

function codeTree(): Int16Array {
  const tree = new Int16Array(2 * CODE_BITS.length);
  const byLength = Array.from(CODE_BITS.keys()).sort((a, b) => (CODE_BITS[a] ?? 0) - (CODE_BITS[b] ?? 0) || a - b);
  let nodes = 1;
  let code = 0;
  let length = 0;
  for (const symbol of byLength) {
    const bits = CODE_BITS[symbol] ?? 0;
    code <<= bits - length;
    length = bits;
    let node = 0;
    for (let shift = bits - 1; shift > 0; shift--) {
      const child = 2 * node + ((code >> shift) & 1);
      if (tree[child] === 0) tree[child] = nodes++;
      node = tree[child] ?? 0;
    }
    tree[2 * node + (code & 1)] = ~symbol;
    code++;
  }
  return tree;
}
