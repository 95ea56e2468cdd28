// A cluster of member processes of etcd or ours, on 127.0.0.1 or on hosts of their own, in a directory of its own that is removed at the end.
import { mkdirSync, rmSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { temporaryDirectory } from "../temporary-directory.ts";
import { callWith } from "../wire/certificates.ts";
import { Channel } from "../wire/channel.ts";
import { callRpc } from "../wire/rpcs.ts";
import { MemberProcess, type Product } from "./member-process.ts";
import { PeerProxies, type PeerProxiesOptions } from "./peer-proxies.ts";
import { freePorts } from "./ports.ts";
import { secureFlags } from "./secure-flags.ts";

/** A machine for one member. */
export interface MemberHost {
  /** Where this process calls the member. */
  readonly address: string;
  /** The host of its peer URL. */
  readonly name: string;
  /** The words before a command that run it there. */
  readonly prefix: readonly string[];
}

/** The ports of a member that has a host of its own. */
export const PORTS = { client: 2379, peer: 2380 };

export interface ClusterOptions {
  readonly product: Product;
  /** How many members; 1 unless given. */
  readonly size?: number;
  /** One for each member, instead of `size` and `proxied`. */
  readonly hosts?: readonly MemberHost[];
  /** More flags for every member. */
  readonly flags?: readonly string[];
  /** Whether the members reach each other through proxies that can cut links. */
  readonly proxied?: boolean;
  /** Whether members and clients all need a certificate. Calls of this process show that of the user root. */
  readonly secure?: boolean;
  /** Where the data and logs are put; a new temporary directory, removed by `stop`, unless given. */
  readonly directory?: string;
}

/** A running cluster. */
export class Cluster {
  readonly product: Product;
  readonly members: readonly MemberProcess[];
  readonly directory: string;
  /** Cuts and mends the links between members. */
  readonly links: PeerProxies | undefined;
  readonly #keepDirectory: boolean;

  private constructor(fields: {
    readonly product: Product;
    readonly members: readonly MemberProcess[];
    readonly directory: string;
    readonly links: PeerProxies | undefined;
    readonly keepDirectory: boolean;
  }) {
    this.product = fields.product;
    this.members = fields.members;
    this.directory = fields.directory;
    this.links = fields.links;
    this.#keepDirectory = fields.keepDirectory;
  }

  /** Starts all members and waits until each of them is ready. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      for (const member of cluster.members) member.start();
      await Promise.all(cluster.members.map((member) => member.ready()));
    } catch (error) {
      await cluster.stop({ keepDirectory: true });
      throw error;
    }
    return cluster;
  }

  /** Lays a cluster out without starting it. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const { product, hosts, size = 1, flags = [], proxied = false, secure = false, directory } = options;
    const place = directory ?? temporaryDirectory(`keelson-${product}-`);
    mkdirSync(place, { recursive: true });
    const pids = (): readonly (number | undefined)[] => members.map(({ pid }) => pid);
    const { seats, links } =
      hosts === undefined ? await onLoopback(size, proxied ? pids : undefined) : { seats: hosts.map(seatOn) };
    const url = (address: string): string => `${secure ? "https" : "http"}://${address}`;
    const security = secure
      ? await secureFlags(
          place,
          seats.map(({ hostNames }) => hostNames),
        )
      : undefined;
    if (security !== undefined) for (const { client } of seats) callWith(url(client.advertised), security.root);
    const nameOf = (index: number): string => `m${index + 1}`;
    const all = seats.map(({ peer }, index) => `${nameOf(index)}=${url(peer.advertised)}`).join(",");
    const members = seats.map(({ client, peer, prefix }, index) => {
      const name = nameOf(index);
      return new MemberProcess({
        product,
        name,
        prefix,
        clientUrl: url(client.advertised),
        logFile: path.join(place, `${name}.log`),
        flags: [
          ...["--name", name, "--data-dir", path.join(place, name)],
          ...["--listen-client-urls", url(client.listened), "--advertise-client-urls", url(client.advertised)],
          ...["--listen-peer-urls", url(peer.listened), "--initial-advertise-peer-urls", url(peer.advertised)],
          ...["--initial-cluster", all, "--initial-cluster-token", "test", "--initial-cluster-state", "new"],
          ...(security?.flags[index] ?? []),
          ...flags,
        ],
      });
    });
    return new Cluster({ product, members, directory: place, links, keepDirectory: directory !== undefined });
  }

  /** As etcdctl's --endpoints wants it. */
  get endpoints(): string {
    return this.members.map(({ clientUrl }) => clientUrl).join(",");
  }

  /** The member of this position, from 0. */
  member(index: number): MemberProcess {
    const member = this.members[index];
    if (member === undefined) throw new RangeError(`no member ${index}`);
    return member;
  }

  /** Position of the member that leads, as a majority's worth of asking says; waits until there is one. `token`: of a user, if there are users. */
  async leader({
    timeoutMs = 60_000,
    token,
  }: {
    readonly timeoutMs?: number;
    readonly token?: string;
  } = {}): Promise<number> {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const found = await this.#findLeader(token);
      if (found !== undefined) return found;
      if (performance.now() > deadline) throw new Error(`no leader in ${timeoutMs} ms; see ${this.directory}`);
      await delay(50);
    }
  }

  async #findLeader(token: string | undefined): Promise<number | undefined> {
    const statuses = await Promise.all(
      this.members.map((member) => (member.isRunning ? statusOf(member, token) : undefined)),
    );
    const leading = statuses.flatMap((status, index) =>
      status?.leader === status?.own && status ? [{ status, index }] : [],
    );
    // A deposed leader that does not know it yet has an older term.
    return leading.sort((left, right) => right.status.term - left.status.term)[0]?.index;
  }

  /** Kills every member, starts it again, and waits until all are ready. */
  async restart(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    for (const member of this.members) member.start();
    await Promise.all(this.members.map((member) => member.ready()));
  }

  /** Kills every member and removes the directory, unless it was given or is asked to be kept. */
  async stop({ keepDirectory = this.#keepDirectory } = {}): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    for (const member of this.members) member.closeLog();
    await this.links?.close();
    if (!keepDirectory) rmSync(this.directory, { recursive: true, force: true });
  }
}

/** A member's addresses, as host:port. */
interface Seat extends Record<"client" | "peer", { readonly listened: string; readonly advertised: string }> {
  /** For its certificate. */
  readonly hostNames: readonly string[];
  readonly prefix: readonly string[];
}

function seatOn({ address, name, prefix }: MemberHost): Seat {
  return {
    client: { listened: `0.0.0.0:${PORTS.client}`, advertised: `${address}:${PORTS.client}` },
    peer: { listened: `0.0.0.0:${PORTS.peer}`, advertised: `${name}:${PORTS.peer}` },
    hostNames: [name, address],
    prefix,
  };
}

/** With `pids`, members reach each other through proxies. */
async function onLoopback(
  size: number,
  pids: PeerProxiesOptions["pids"] | undefined,
): Promise<{ readonly seats: readonly Seat[]; readonly links?: PeerProxies | undefined }> {
  const ports = await freePorts(2 * size);
  const links = pids && (await PeerProxies.listen({ targets: ports.slice(size), pids }));
  const seats = Array.from({ length: size }, (_, index) => {
    const [client, peer] = [`127.0.0.1:${ports[index]}`, `127.0.0.1:${ports[size + index]}`];
    return {
      client: { listened: client, advertised: client },
      peer: { listened: peer, advertised: links?.urls[index]?.replace("http://", "") ?? peer },
      hostNames: ["127.0.0.1", "localhost"],
      prefix: [],
    };
  });
  return { seats, links };
}

async function statusOf(
  member: MemberProcess,
  token: string | undefined,
): Promise<{ readonly own: bigint; readonly leader: bigint; readonly term: number } | undefined> {
  const channel = await Channel.connect(member.clientUrl).catch(() => undefined);
  if (channel === undefined) return undefined;
  const answer = await callRpc(channel, "Status", {}, { timeoutMs: 1000, token });
  channel.close();
  if (!answer.ok) return undefined;
  const { header, leader, raftTerm } = answer.response;
  if (header?.member_id === undefined || leader === undefined) return undefined;
  return { own: BigInt(header.member_id), leader: BigInt(leader), term: Number(raftTerm ?? 0) };
}
