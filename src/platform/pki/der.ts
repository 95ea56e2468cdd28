// A reader for DER (ITU-T X.690), the encoding of certificates and revocation lists. Node has no API for most of their
// fields.
import { CertificateError } from "./certificate-error.ts";

export const BOOLEAN = 0x01;
export const INTEGER = 0x02;
export const BIT_STRING = 0x03;
export const OCTET_STRING = 0x04;
export const OBJECT_IDENTIFIER = 0x06;
export const PRINTABLE_STRING = 0x13;
export const UTC_TIME = 0x17;
export const GENERALIZED_TIME = 0x18;
export const SEQUENCE = 0x30;

/** A DER element: its tag and its content bytes. */
export interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

/** Parses the consecutive elements in `bytes`. Throws CertificateError if an element is truncated. */
export function elementsOf(bytes: Buffer): readonly Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const [tag = 0, first = 0] = bytes.subarray(at, at + 2);
    // In the long form (128 and above), the first byte gives the size of the length field.
    const lengthBytes = first < 128 ? 0 : first - 128;
    const start = at + 2 + lengthBytes;
    const length = lengthBytes === 0 ? first : Number.parseInt(bytes.toString("hex", at + 2, start), 16);
    if (!(start + length <= bytes.length)) throw new CertificateError("a DER value is truncated");
    elements.push({ tag, content: bytes.subarray(start, start + length) });
    at = start + length;
  }
  return elements;
}

/** Throws CertificateError if the element is missing, or has the wrong type. */
export function contentOf(element: Element | undefined, tag: number): Buffer {
  if (element?.tag !== tag) throw new CertificateError("a DER value is missing or has the wrong type");
  return element.content;
}

/** The members of a SEQUENCE. */
export function sequenceOf(element: Element | undefined): readonly Element[] {
  return elementsOf(contentOf(element, SEQUENCE));
}

export function integerOf(element: Element | undefined): bigint {
  const bytes = contentOf(element, INTEGER);
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString("hex")}`));
}

/** An object identifier in dotted form, such as "2.5.29.17". */
export function oidOf(element: Element | undefined): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of contentOf(element, OBJECT_IDENTIFIER).subarray(0, OID_BYTES_MAX)) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  // The first number holds two arcs.
  const [both = 0n, ...rest] = arcs;
  const first = both < 80n ? both / 40n : 2n;
  return [first, both - 40n * first, ...rest].join(".");
}

/** Bounds the work for an untrusted certificate. Identifiers in use are far shorter. */
const OID_BYTES_MAX = 128;
