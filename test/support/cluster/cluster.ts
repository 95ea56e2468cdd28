// A cluster of etcd or Keelson processes, on 127.0.0.1 or on one host each.
//
//     await using cluster = await Cluster.start({ product: "keelson", size: 3 });
//     await cluster.member(await cluster.leader()).kill();
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import path from "node:path";
import { eventually } from "../eventually.ts";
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
  /** The address at which this process calls the member. */
  readonly address: string;
  /** The host of its peer URL. */
  readonly name: string;
  /** The command prefix that runs a program on this host. */
  readonly prefix: readonly string[];
}

/** The ports of a member that has a host of its own. */
export const PORTS = { client: 2379, peer: 2380 };

export interface ClusterOptions {
  readonly product: Product;
  /** The checkout of a release that the members run. Default: this repository. */
  readonly checkout?: string;
  /** The directory of the etcd that the members run. Default: the first on the PATH. */
  readonly etcdDirectory?: string | undefined;
  /** The number of members. Default: 1. */
  readonly size?: number;
  /** One for each member. Replaces `size` and `proxied`. */
  readonly hosts?: readonly MemberHost[];
  /** Additional flags for every initial member. */
  readonly flags?: readonly string[];
  /** Whether the members reach each other through proxies that can cut links. */
  readonly proxied?: boolean;
  /** Whether members and clients all need a certificate. Calls from this process present that of the user root. */
  readonly secure?: boolean;
}

export class Cluster implements AsyncDisposable {
  readonly product: Product;
  /** The initial members: m1, m2, and so on. */
  readonly members: readonly MemberProcess[];
  /** A temporary directory with the members' data and logs. A test may put its own files there. */
  readonly directory: string;
  /** Cuts and heals the links between members, if the cluster is proxied. */
  readonly links: PeerProxies | undefined;
  readonly #joiners: MemberProcess[] = [];

  private constructor({
    product,
    members,
    directory,
    links,
  }: Pick<Cluster, "product" | "members" | "directory" | "links">) {
    this.product = product;
    this.members = members;
    this.directory = directory;
    this.links = links;
  }

  /** Creates a cluster, starts all members and waits until they are ready. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      await cluster.startMembers();
    } catch (error) {
      await cluster.stop({ keepDirectory: true });
      throw error;
    }
    return cluster;
  }

  /** Chooses addresses and flags, and starts no member. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const { product, hosts, size = 1, flags = [], proxied = false, secure = false } = options;
    const directory = temporaryDirectory(`keelson-${product}-`);
    const scheme = secure ? "https" : "http";
    const pids = (): readonly (number | undefined)[] => members.map(({ pid }) => pid);
    const { placements, links } =
      hosts === undefined ? await onLoopback(size, proxied ? pids : undefined) : { placements: hosts.map(placementOn) };
    const members = placements.map((placement, index) =>
      memberAt(placement, { product, name: `m${index + 1}`, directory, scheme }),
    );
    const hostNames = placements.map((placement) => placement.hostNames);
    const security = secure ? await secureFlags(directory, hostNames) : undefined;
    for (const [index, member] of members.entries()) {
      member.checkout = options.checkout;
      member.etcdDirectory = options.etcdDirectory;
      member.addFlags(...initialClusterFlags(members, "new"), ...(security?.flags[index] ?? []), ...flags);
      if (security !== undefined) callWith(member.clientUrl, security.root);
    }
    return new Cluster({ product, members, directory, links });
  }

  get clientUrls(): readonly string[] {
    return this.members.map(({ clientUrl }) => clientUrl);
  }

  /** The value for --endpoints. */
  get endpoints(): string {
    return this.clientUrls.join(",");
  }

  /** The member at this index, from 0. */
  member(index: number): MemberProcess {
    const member = this.members[index];
    if (member === undefined) throw new RangeError(`no member ${index}`);
    return member;
  }

  /** Starts members, by default all, and waits until they are ready. */
  async startMembers(members = this.members): Promise<void> {
    for (const member of members) member.start();
    await Promise.all(members.map((member) => member.ready()));
  }

  /** Kills all members, and then starts them again. */
  async restart(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    await this.startMembers();
  }

  /**
   * Creates an additional member on 127.0.0.1, with only the flags needed to join the initial members. The caller adds
   * its `peerUrl` to the cluster and starts it. `stop` also kills it.
   */
  async createJoiner(name: string): Promise<MemberProcess> {
    const { placements } = await onLoopback(1, undefined);
    const { product, directory } = this;
    const joiner = memberAt(placements[0] ?? assert.fail(), { product, name, directory, scheme: "http" });
    joiner.addFlags(...initialClusterFlags([...this.members, joiner], "existing"));
    this.#joiners.push(joiner);
    return joiner;
  }

  /**
   * Waits until a member reports that it leads, and returns its index. With authentication on, the request needs a
   * `token`.
   */
  leader({ token, ...wait }: { readonly timeoutMs?: number; readonly token?: string } = {}): Promise<number> {
    return eventually(`the cluster in ${this.directory} has a leader`, () => this.#findLeader(token), wait);
  }

  /** Kills all members and removes the directory. With `keepDirectory`, it is removed only if this process succeeds. */
  async stop({ keepDirectory = false } = {}): Promise<void> {
    await Promise.all([...this.members, ...this.#joiners].map((member) => member.kill()));
    await this.links?.close();
    if (!keepDirectory) rmSync(this.directory, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #findLeader(token: string | undefined): Promise<number | false> {
    const statuses = await Promise.all(
      this.members.map((member) => (member.isRunning ? statusOf(member, token) : undefined)),
    );
    const leading = statuses.flatMap((status, index) =>
      status !== undefined && status.leader === status.own ? [{ term: status.term, index }] : [],
    );
    // A deposed leader that doesn't know it yet has an older term.
    return leading.sort((left, right) => right.term - left.term)[0]?.index ?? false;
  }
}

function memberAt(
  { client, peer, prefix }: Placement,
  { product, name, directory, scheme }: { product: Product; name: string; directory: string; scheme: string },
): MemberProcess {
  const url = (address: string): string => `${scheme}://${address}`;
  return new MemberProcess({
    product,
    name,
    prefix,
    clientUrl: url(client.advertised),
    logFile: path.join(directory, `${name}.log`),
    flags: [
      ...["--name", name, "--data-dir", path.join(directory, name)],
      ...["--listen-client-urls", url(client.listened), "--advertise-client-urls", url(client.advertised)],
      ...["--listen-peer-urls", url(peer.listened), "--initial-advertise-peer-urls", url(peer.advertised)],
    ],
  });
}

function initialClusterFlags(members: readonly MemberProcess[], state: "new" | "existing"): readonly string[] {
  const list = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  return ["--initial-cluster", list, "--initial-cluster-token", "test", "--initial-cluster-state", state];
}

/** A member's addresses, as host:port. */
interface Placement extends Record<"client" | "peer", { readonly listened: string; readonly advertised: string }> {
  /** The names in its certificate. */
  readonly hostNames: readonly string[];
  readonly prefix: readonly string[];
}

function placementOn({ address, name, prefix }: MemberHost): Placement {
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
): Promise<{ readonly placements: readonly Placement[]; readonly links?: PeerProxies | undefined }> {
  const ports = await freePorts(2 * size);
  const links = pids && (await PeerProxies.listen({ targets: ports.slice(size), pids }));
  const placements = Array.from({ length: size }, (_, index) => {
    const [client, peer] = [`127.0.0.1:${ports[index]}`, `127.0.0.1:${ports[size + index]}`];
    return {
      client: { listened: client, advertised: client },
      peer: { listened: peer, advertised: links?.urls[index]?.replace("http://", "") ?? peer },
      hostNames: ["127.0.0.1", "localhost"],
      prefix: [],
    };
  });
  return { placements, links };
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
