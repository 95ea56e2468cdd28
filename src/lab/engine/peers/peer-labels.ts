// Trace labels for the writes on one connection to a peer port: Raft's messages, the handshake, pings, and HTTP.
import { decodeMessage, PeerFrameReader, PING, PONG, PREAMBLE } from "../../../db/adapters/peers/index.ts";
import { messageLabel } from "../../simulator/index.ts";
import type { PacketLabel } from "../network.ts";
import type { Side } from "../tcp.ts";

export class PeerLabels {
  readonly #isHttp: boolean;
  readonly #readers = { client: new PeerFrameReader(), server: new PeerFrameReader() };
  #preambleBytes = PREAMBLE.length;

  constructor({ isHttp }: { readonly isHttp: boolean }) {
    this.#isHttp = isHttp;
  }

  /** Must be called with every write, in order. Control frames are marked as heartbeats. */
  labelsIn(sender: Side, bytes: Buffer): readonly PacketLabel[] {
    if (this.#isHttp) return [{ message: httpHeadline(bytes) ?? "HTTP body", bytes: bytes.length }];
    const frames = this.#readers[sender].push(bytes.subarray(this.#preambleBytes));
    this.#preambleBytes = 0;
    return frames.map(frameLabel);
  }
}

/** Returns a label such as "GET /members" or "HTTP/1.1 401", or undefined if the bytes are part of a body. */
export function httpHeadline(bytes: Buffer): string | undefined {
  return /^(GET|POST|HTTP\/1\.1) [^ ?]+/.exec(bytes.toString("latin1", 0, 64))?.[0];
}

function frameLabel(body: Uint8Array): PacketLabel {
  if (body[0] === PING) return { message: "ping", heartbeat: true };
  if (body[0] === PONG) return { message: "pong", heartbeat: true };
  const decoded = decodeMessage(body, { from: "", to: "" });
  return "message" in decoded ? messageLabel(decoded.message) : { message: "handshake", heartbeat: true };
}
