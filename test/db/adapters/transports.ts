// Transports on loopback, with messages and proxies, for the tests of the peer protocol.
import { once } from "node:events";
import net from "node:net";
import type { TestContext } from "node:test";
import { TcpTransport, type TransportOptions } from "../../../src/db/adapters/index.ts";
import type { PeerMessage, StoreChunk } from "../../../src/db/replica/index.ts";
import type { AppendEntries } from "../../../src/raft/index.ts";
import { eventually } from "../../support/eventually.ts";

export const LOCALHOST = "127.0.0.1";

export interface Member {
  readonly transport: TcpTransport;
  readonly url: string;
  readonly received: PeerMessage[];
  readonly log: string[];
}

export const VOTE = { type: "RequestVoteResponse", from: "a", to: "b", term: 1, voteGranted: true } as const;
export const NOWHERE = `http://${LOCALHOST}:1`;

export async function start(t: TestContext, id: string, options: Partial<TransportOptions> = {}): Promise<Member> {
  const received: PeerMessage[] = [];
  const log: string[] = [];
  const transport = await TcpTransport.listen({
    clusterId: 0xcdf818194e3a8c32n,
    memberId: id,
    listen: [{ host: LOCALHOST, port: 0 }],
    onMessage: (message) => {
      received.push(message);
      return undefined;
    },
    log: (_, text) => log.push(text),
    ...options,
  });
  t.after(() => transport.close());
  return { transport, url: `http://${LOCALHOST}:${transport.addresses[0]?.port}`, received, log };
}

export function heartbeat(from: string, to: string, round: number, bytes = 0): AppendEntries {
  const entries =
    bytes === 0 ? [] : [{ index: 1, term: 1, type: "command" as const, command: new Uint8Array(bytes).fill(7) }];
  const place = { prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 };
  return { type: "AppendEntries", from, to, term: 1, ...place, entries, sentAt: 0.5, round, replyWanted: true };
}

export function chunk(from: string, to: string, sequence: number): StoreChunk {
  return {
    type: "StoreChunk",
    from,
    to,
    term: 1,
    stream: 1,
    sequence,
    chunk: new Uint8Array(65_536),
    appliedIndex: 9,
    isLast: false,
  };
}

export async function connected(one: Member, peer: string): Promise<void> {
  const isCalled = (): boolean => one.log.some((line) => line.startsWith(`connected to peer ${peer}`));
  await eventually(`a connection to ${peer}`, () => isCalled() && one.transport.activeSince(peer) !== undefined);
}

/** Waits until both lanes (connections) from a to b deliver messages, and then discards the probe messages. */
export async function bothLanes(a: Member, b: Member): Promise<void> {
  for (const message of [VOTE, heartbeat("a", "b", 0)]) {
    const sent = (): number => a.transport.statistics().get("b")?.sentMessages ?? 0;
    const before = sent();
    await eventually("a lane is open", () => {
      if (sent() === before) a.transport.send([message]);
      return sent() > before && b.received.length === sent();
    });
  }
  b.received.length = 0;
}

/** Forwards or drops the bytes that arrive from one end of a proxied connection. */
type Relay = (bytes: Buffer, ends: { readonly from: net.Socket; readonly to: net.Socket }) => void;

/**
 * Starts a proxy in front of a member and returns its URL. `relays` is called for each connection, and returns the
 * handler for both directions.
 */
export async function proxyTo(t: TestContext, { url }: Member, relays: (caller: net.Socket) => Relay): Promise<string> {
  const proxy = net.createServer((socket) => {
    const onward = net.connect(Number(new URL(url).port), LOCALHOST);
    const relay = relays(socket);
    for (const [from, to] of [[socket, onward] as const, [onward, socket] as const]) {
      from.on("error", () => undefined).on("close", () => to.destroy());
      from.on("data", (bytes: Buffer) => relay(bytes, { from, to }));
      t.after(() => from.destroy());
    }
  });
  t.after(() => proxy.close());
  await once(proxy.listen(0, LOCALHOST), "listening");
  return `http://${LOCALHOST}:${(proxy.address() as net.AddressInfo).port}`;
}

/** A proxy that passes at most 64 KiB per 2 ms in each direction of a connection. */
export function narrowLinkTo(t: TestContext, member: Member): Promise<string> {
  return proxyTo(t, member, () => (bytes, { from, to }) => {
    to.write(bytes);
    from.pause();
    setTimeout(() => from.resume(), 2);
  });
}
