// The UDP socket. Every message is one JSON datagram to the runner, which passes it on to `dst`.
// A message between replicas may be lost, arrive late, or arrive twice.
import { createSocket } from "node:dgram";
import type { Entry, Id, Incoming, Outgoing } from "./messages.ts";
import { node, voting } from "./state.ts";

const EVERYONE = "FFFF";
const UNKNOWN_LEADER = "FFFF";

/** macOS sends no datagram over 9,216 bytes. This leaves room for the other fields of an append. */
const ENTRIES_BYTES_MAX = 8000;

const socket = createSocket("udp4").bind(0, "127.0.0.1");
const inbox: Incoming[] = [];
let stopWaiting = () => {};

socket.on("message", (datagram) => {
  inbox.push(JSON.parse(datagram.toString()));
  stopWaiting();
});

/** Returns the next message, or undefined if none arrives in time. */
export async function receive(timeoutMs: number): Promise<Incoming | undefined> {
  if (inbox.length === 0) {
    const waiting = Promise.withResolvers<void>();
    stopWaiting = waiting.resolve;
    const timer = setTimeout(stopWaiting, timeoutMs);
    await waiting.promise;
    clearTimeout(timer);
  }
  return inbox.shift();
}

export function send(dst: Id, message: Outgoing): void {
  const datagram = JSON.stringify({ src: node.id, dst, leader: voting.leader ?? UNKNOWN_LEADER, ...message });
  socket.send(datagram, node.runnerPort, "127.0.0.1");
}

export function broadcast(message: Outgoing): void {
  send(EVERYONE, message);
}

export function fitsInAppend(entries: readonly Entry[]): boolean {
  return Buffer.byteLength(JSON.stringify(entries)) <= ENTRIES_BYTES_MAX;
}

/** Step `long-catch-up`: returns the first entries of a list, halving it until it fits into a datagram. */
export function entriesThatFit(entries: readonly Entry[]): readonly Entry[] {
  return fitsInAppend(entries) ? entries : entriesThatFit(entries.slice(0, Math.floor(entries.length / 2)));
}
