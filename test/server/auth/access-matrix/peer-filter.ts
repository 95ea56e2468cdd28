// A filter for the peer proxies that withholds Raft messages, to hold a member in a state that otherwise lasts
// milliseconds.
import { Transform } from "node:stream";
import { encodeFrame, PeerFrameReader } from "../../../../src/db/adapters/peers/frames.ts";
import { PREAMBLE } from "../../../../src/db/adapters/peers/hello.ts";
import { decodeMessage, encodeMessage } from "../../../../src/db/adapters/peers/message-codec.ts";
import type { PeerMessage } from "../../../../src/db/replica/index.ts";

/** Returns the message to deliver instead, or undefined to drop it. */
export type Rule = (message: PeerMessage) => PeerMessage | undefined;

export const deliverAll: Rule = (message) => message;

/** The receiver knows its leader, but its log ends at `lastIndex`. A leader may send any prefix of a batch. */
export function entriesUpTo(lastIndex: number): Rule {
  return (message) =>
    message.type === "AppendEntries"
      ? { ...message, entries: message.entries.filter(({ index }) => index <= lastIndex) }
      : message;
}

/**
 * The receiver gets all entries, but learns of no commit after `commitIndex`. So its log has secrets that its users and
 * roles don't cover yet.
 */
export function commitsUpTo(commitIndex: number): Rule {
  return (message) =>
    message.type === "AppendEntries"
      ? { ...message, leaderCommit: Math.min(message.leaderCommit, commitIndex) }
      : message;
}

/** Applies `rule` to one direction of a peer connection. The handshake, pings and HTTP pass unchanged. */
export function peerFilter(rule: Rule): Transform {
  const frames = new PeerFrameReader();
  let isHttp: boolean | undefined;
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      const preamble = isHttp === undefined && chunk.indexOf(PREAMBLE) === 0 ? PREAMBLE : Buffer.alloc(0);
      isHttp ??= /^(GET |POST|HTTP)/.test(chunk.toString("latin1", 0, 4));
      if (isHttp) return done(null, chunk);
      const passed = frames.push(chunk.subarray(preamble.length)).flatMap((body) => filtered(body, rule) ?? []);
      done(null, Buffer.concat([preamble, ...passed]));
    },
  });
}

function filtered(body: Uint8Array, rule: Rule): Buffer | undefined {
  const decoded = decodeMessage(body, { from: "sender", to: "receiver" });
  if ("wrong" in decoded) return encodeFrame((writer) => writer.skip(body.length).set(body));
  const message = rule(decoded.message);
  return message && encodeFrame((writer) => encodeMessage(writer, message));
}
