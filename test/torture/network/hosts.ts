// Creates a virtual host (a network namespace) for each member. The hosts are connected to a central host, the hub, on
// which this process runs the clients and the DNS server.
//
// Each host has two addresses. The address in 10.0.0.0/24 never changes, and the checks use it without a DNS lookup.
// The host's name resolves to the address in 10.0.1.0/24, which can change. Peers and client libraries use the name.
import type { MemberHost } from "../../support/cluster/cluster.ts";
import { type Machine, Network } from "../../support/cluster/machines.ts";
import { NameServer, nameRecord, type Zone } from "../../support/name-server.ts";

/** The hub, or a member's host. */
export interface Host extends MemberHost {
  readonly machine: Machine;
  /** The address that its name resolves to. */
  namedAddress: string;
}

const HUB = 254;

export class Hosts implements AsyncDisposable {
  readonly members: readonly Host[];
  /** The host of the clients. */
  readonly hub: Host;
  /** Queries that the name server has ignored. */
  ignoredQueries = 0;
  readonly #zone: Record<string, Zone[string]> = {};
  readonly #resources = new AsyncDisposableStack();
  #silent: readonly Host[] = [];
  #moves = 0;

  private constructor(hub: Host, members: readonly Host[]) {
    this.hub = hub;
    this.members = members;
    this.#publish();
  }

  /** May be called only in a process that was started by `spawnOnHub`. */
  static async create(size: number): Promise<Hosts> {
    const { network, hub } = Network.fromHub();
    await hub.run(`ip address add 10.0.0.${HUB}/24 dev hub`);
    const members = Array.from({ length: size }, async (_, index) =>
      setUp(await network.addMachine(`10.0.0.${index + 1}`), index + 1, "eth0"),
    );
    const [own, others] = await Promise.all([setUp(hub, HUB, "hub"), Promise.all(members)]);
    const hosts = new Hosts(own, others);
    hosts.#resources.use(network);
    const server = hosts.#resources.use(await NameServer.listen(hosts.#zone, { host: own.address, port: 53 }));
    server.on("query", (query) => {
      if (hosts.#zone[query] === "silent") hosts.ignoredQueries++;
    });
    return hosts;
  }

  /** Gives the host's name a new address. The old one no longer exists. */
  async move(host: Host): Promise<void> {
    const old = host.namedAddress;
    host.namedAddress = this.#freeAddress();
    await host.machine.run(`ip address delete ${old}/24 dev eth0; ip address add ${host.namedAddress}/24 dev eth0`);
    this.#publish();
  }

  /** From now on, the name server ignores the queries about exactly these hosts. */
  silence(hosts: readonly Host[]): void {
    this.#silent = hosts;
    this.#publish();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }

  #freeAddress(): string {
    const address = `10.0.1.${100 + (this.#moves++ % 100)}`;
    return this.members.some(({ namedAddress }) => namedAddress === address) ? this.#freeAddress() : address;
  }

  #publish(): void {
    for (const query of Object.keys(this.#zone)) delete this.#zone[query];
    for (const host of this.members) {
      const bytes = host.namedAddress.split(".").map(Number);
      const records = {
        [`A ${host.name}`]: [Uint8Array.from(bytes)],
        [`AAAA ${host.name}`]: [],
        [`PTR ${bytes.toReversed().join(".")}.in-addr.arpa`]: [nameRecord(host.name)], // for the check of a peer's certificate
      };
      for (const [query, data] of Object.entries(records))
        this.#zone[query] = this.#silent.includes(host) ? "silent" : data;
    }
  }
}

async function setUp(machine: Machine, number: number, device: string): Promise<Host> {
  const namedAddress = `10.0.1.${number}`;
  await machine.run(`
    ip address add ${namedAddress}/24 dev ${device}
    echo 'nameserver 10.0.0.${HUB}' >/etc/resolv.conf
    echo 'hosts: files dns' >/etc/nsswitch.conf`);
  // Linux divides CPU time between sessions (autogroup). A separate session keeps the member from competing with the
  // clients for one share.
  const prefix = [...machine.prefix, "setsid"];
  return { machine, prefix, name: `m${number}.test`, address: `10.0.0.${number}`, namedAddress };
}
