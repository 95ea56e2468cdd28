// The header blocks of gRPC responses. Constant ones are encoded once.
import { REASON_TRAILER } from "../../../protocol/etcd/index.ts";
import { encodeHeaders, type HeaderField } from "../../../protocol/http2/index.ts";

const HEADERS: readonly HeaderField[] = [
  { name: ":status", value: "200" },
  { name: "content-type", value: "application/grpc" },
];
/**
 * The maximum length of an encoded status message. It may quote the request, and clients may accept only 8 KiB of
 * headers.
 */
const MESSAGE_CHARACTERS_MAX = 4096;

export const RESPONSE_HEADERS = encodeHeaders(HEADERS);
export const OK_TRAILERS = encodeHeaders([{ name: "grpc-status", value: "0" }]);

/**
 * Encodes the trailers of a failed call. Set `whole` for a Trailers-Only response, when no headers have been sent. A
 * long message is truncated.
 */
export function statusTrailers(
  status: number,
  message: string,
  { whole, reason }: { readonly whole: boolean; readonly reason?: string | undefined },
): Uint8Array {
  return encodeHeaders([
    ...(whole ? HEADERS : []),
    { name: "grpc-status", value: String(status) },
    { name: "grpc-message", value: percentEncoded(message) },
    ...(reason === undefined ? [] : [{ name: REASON_TRAILER, value: percentEncoded(reason) }]),
  ]);
}

/** gRPC over HTTP/2, "Status-Message": printable ASCII except "%" is not escaped. */
function percentEncoded(text: string): string {
  let encoded = "";
  for (const character of text) {
    const isPlain = character >= " " && character <= "~" && character !== "%";
    const next = isPlain ? character : Array.from(Buffer.from(character), percentByte).join("");
    if (encoded.length + next.length > MESSAGE_CHARACTERS_MAX) break;
    encoded += next;
  }
  return encoded;
}

function percentByte(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
}
