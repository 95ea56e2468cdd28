// The HPACK decoder (RFC 7541). The header blocks of a connection share a dynamic table, so every one must be decoded,
// in order.
import { isSameBytes } from "../../../base/index.ts";
import { type ReceivedField, receivedField } from "../field-rules.ts";
import { decodeHuffman } from "./huffman.ts";
import { type HeaderField, STATIC_TABLE } from "./static-table.ts";

const STATIC_FIELDS: readonly ReceivedField[] = STATIC_TABLE.map(({ name, value }) => receivedField(name, value));

/** The maximum size of the dynamic table: the default of SETTINGS_HEADER_TABLE_SIZE. */
const TABLE_BYTES_MAX = 4096;
const NO_BYTES = new Uint8Array(0);
/** The size of a table entry besides its name and its value (§4.1). */
const FIELD_OVERHEAD_BYTES = 32;

/** Thrown for a malformed block. The connection must be closed, because the dynamic tables may be out of sync. */
export class HeaderBlockError extends Error {
  override readonly name = "HeaderBlockError";
}

/** The decoder of one direction of one connection. */
export class HeaderDecoder {
  private readonly listBytesMax: number;
  /** Newest first. */
  private dynamic: ReceivedField[] = [];
  private dynamicBytes = 0;
  private tableBytesMax = TABLE_BYTES_MAX;
  private bytes: Uint8Array = NO_BYTES;
  private at = 0;
  /**
   * A cache of the last two decoded blocks, cleared when the dynamic table changes. A peer that doesn't use the table
   * repeats the same blocks in every call, such as the response headers and trailers.
   */
  private recent: { readonly block: Uint8Array; readonly fields: readonly ReceivedField[] }[] = [];
  private isTableChanged = false;

  constructor({ listBytesMax }: { readonly listBytesMax: number }) {
    this.listBytesMax = listBytesMax;
  }

  /**
   * Returns the fields of a block in order, or undefined if they exceed `listBytesMax`. An oversized block is still
   * decoded completely, because it may update the dynamic table. Throws HeaderBlockError.
   */
  decode(block: Uint8Array): readonly ReceivedField[] | undefined {
    for (const cached of this.recent) if (isSameBytes(cached.block, block)) return cached.fields;
    this.isTableChanged = false;
    const fields = this.fieldsOf(block);
    this.bytes = NO_BYTES; // the block is a view of a whole read from the socket
    if (this.isTableChanged) this.recent = [];
    else if (fields !== undefined) this.recent = [{ block: new Uint8Array(block), fields }, ...this.recent.slice(0, 1)];
    return fields;
  }

  private fieldsOf(block: Uint8Array): readonly ReceivedField[] | undefined {
    this.bytes = block;
    this.at = 0;
    const fields: ReceivedField[] = [];
    let listBytes = 0;
    while (this.at < block.length) {
      const field = this.representation(listBytes === 0);
      if (field === undefined) continue;
      listBytes += sizeOf(field);
      if (listBytes <= this.listBytesMax) fields.push(field);
    }
    return listBytes <= this.listBytesMax ? fields : undefined;
  }

  /** Decodes one field representation (§6). Returns undefined for a dynamic table size update. */
  private representation(isFirst: boolean): ReceivedField | undefined {
    const first = this.bytes[this.at] ?? 0;
    if (first >= 0x80) return this.field(this.integer(7));
    if (first >= 0x40) return this.addToTable(this.literal(6));
    if (first < 0x20) return this.literal(4);
    if (!isFirst) throw new HeaderBlockError("a dynamic table size update must precede all header fields");
    this.resize(this.integer(5));
    return undefined;
  }

  private literal(prefixBits: number): ReceivedField {
    const index = this.integer(prefixBits);
    const name = index === 0 ? this.text() : this.field(index).name;
    return receivedField(name, this.text());
  }

  private field(index: number): ReceivedField {
    const field = STATIC_FIELDS[index - 1] ?? this.dynamic[index - STATIC_FIELDS.length - 1];
    if (field === undefined) throw new HeaderBlockError(`invalid header table index ${index}`);
    return field;
  }

  private addToTable(field: ReceivedField): ReceivedField {
    this.dynamic.unshift(field);
    this.dynamicBytes += sizeOf(field);
    this.evict();
    return field;
  }

  private resize(bytesMax: number): void {
    if (bytesMax > TABLE_BYTES_MAX) throw new HeaderBlockError(`dynamic table size ${bytesMax} exceeds the limit`);
    this.tableBytesMax = bytesMax;
    this.evict();
  }

  private evict(): void {
    this.isTableChanged = true;
    while (this.dynamicBytes > this.tableBytesMax) {
      const oldest = this.dynamic.pop();
      if (oldest !== undefined) this.dynamicBytes -= sizeOf(oldest);
    }
  }

  /** Decodes an integer whose prefix is the low `prefixBits` bits of the current byte (§5.1). */
  private integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    const prefix = this.byte() & mask;
    if (prefix < mask) return prefix;
    let value = mask;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new HeaderBlockError("an HPACK integer is too large");
  }

  /** Decodes a string literal (§5.2). */
  private text(): string {
    const isHuffman = (this.bytes[this.at] ?? 0) >= 0x80;
    const length = this.integer(7);
    const from = this.at;
    const to = from + length;
    if (to > this.bytes.length) throw new HeaderBlockError("a string literal extends beyond the header block");
    this.at = to;
    const text = isHuffman ? decodeHuffman(this.bytes, { from, to }) : latin1(this.bytes, { from, to });
    if (text === undefined) throw new HeaderBlockError("a string literal has invalid Huffman encoding");
    return text;
  }

  private byte(): number {
    const byte = this.bytes[this.at];
    if (byte === undefined) throw new HeaderBlockError("the header block is truncated");
    this.at++;
    return byte;
  }
}

function sizeOf({ name, value }: HeaderField): number {
  return name.length + value.length + FIELD_OVERHEAD_BYTES;
}

function latin1(bytes: Uint8Array, { from, to }: { from: number; to: number }): string {
  let text = "";
  for (let at = from; at < to; at++) text += String.fromCharCode(bytes[at] ?? 0);
  return text;
}
