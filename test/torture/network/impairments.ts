// The building blocks of network faults: firewall rules, rate limits, address changes and DNS timeouts. Each counts the
// packets or queries that it has affected.
//
// Packets are filtered at the receiver. A rule at the sender would report the loss to the sender's TCP stack, which a
// real network doesn't do.
import { cableOf, failureOnHub, skipWithoutNamespaces } from "../../support/cluster/machines.ts";
import type { Host, Hosts } from "./hosts.ts";

/** One direction between two hosts. */
export type Path = readonly [from: Host, to: Host];

interface Impairment {
  readonly name: string;
  /** Returns the number of affected packets or queries. */
  count(): Promise<number>;
  remove(): Promise<unknown>;
  /** If true, `heal` leaves the impairment in place. For example, a firewall never recovers lost connection state. */
  readonly isLasting?: boolean;
}

const TCP = "meta l4proto 6";
/** Resets must pass, or the other side's rule would swallow them. */
const RESET = "tcp flags & rst == 0 counter reject with tcp reset";
const NOT_LOCAL = "fib daddr type != local";
const FLOW = "ip saddr . tcp sport . tcp dport";
const FLOWS = "set known { type ipv4_addr . inet_service . inet_service; flags dynamic; }";

/** Returns the reason why network faults cannot be injected on this machine, or undefined if they can. */
export function whyNoHosts(): string | undefined {
  const failure = failureOnHub(`
    ip link add name cable type veth
    ${limitRate("cable", 1)}
    ${addTable("probe", "input", [`add @known { ${FLOW} }`, NOT_LOCAL, RESET])}`);
  const needs = "needs Linux, root or user namespaces, and on Debian: apt-get install util-linux iproute2 nftables";
  if (failure !== undefined) return `${needs} (${failure})`;
  return skipWithoutNamespaces() || undefined;
}

/** The impairments of one fault. */
export class Impairments {
  readonly #hosts: Hosts;
  #active: Impairment[] = [];
  #tables = 0;

  constructor(hosts: Hosts) {
    this.#hosts = hosts;
  }

  /** Drops all packets, or those that meet a condition in nftables' syntax. */
  async drop(paths: readonly Path[], condition = ""): Promise<void> {
    this.#active.push(await this.#filter("drop", paths, [`${condition} counter drop`]));
  }

  /** Resets connections at their next packet, and refuses new ones. */
  async reset(paths: readonly Path[]): Promise<void> {
    this.#active.push(await this.#filter("reset", paths, [RESET]));
  }

  /**
   * Simulates a stateful firewall that has lost its state: it drops or resets existing connections, and allows new
   * ones.
   */
  async forget(paths: readonly Path[], reaction: "drop" | "reset"): Promise<void> {
    const rules = [
      `tcp flags & syn == syn add @known { ${FLOW} }`,
      `${TCP} ${FLOW} != @known ${reaction === "drop" ? "counter drop" : RESET}`,
    ];
    this.#active.push({ ...(await this.#filter("forget", paths, rules)), isLasting: true });
  }

  /** Limits the rate at which a host receives. */
  async narrow(host: Host, megabitsPerSecond: number): Promise<void> {
    const { machine } = this.#hosts.hub;
    const cable = cableOf(host.address);
    await machine.run(limitRate(cable, megabitsPerSecond));
    this.#active.push({
      name: `narrow ${host.name}`,
      count: async () => sumOf(/overlimits (\d+)/g, await machine.run(`tc -statistics qdisc show dev ${cable}`)),
      remove: () => machine.run(`tc qdisc delete dev ${cable} root`),
    });
  }

  /** Changes a host's address. Counts the packets that still come for the old one. */
  async move(host: Host): Promise<void> {
    const rule = `ip daddr ${host.namedAddress} ${NOT_LOCAL} counter`;
    const counter = await this.#install("move", "prerouting", new Map([[host, [rule]]]));
    await this.#hosts.move(host);
    this.#active.push({ ...counter, isLasting: true });
  }

  /** The name server ignores queries about these hosts. */
  silence(silent: readonly Host[]): void {
    const hosts = this.#hosts;
    const before = hosts.ignoredQueries;
    hosts.silence(silent);
    this.#active.push({
      name: "silence",
      count: async () => hosts.ignoredQueries - before,
      remove: async () => hosts.silence([]),
    });
  }

  /** How many packets or queries each impairment has hit. */
  counts(): Promise<readonly { readonly name: string; readonly count: number }[]> {
    return Promise.all(this.#active.map(async ({ name, count }) => ({ name, count: await count() })));
  }

  /** Removes all impairments except the lasting ones. */
  heal(): Promise<void> {
    return this.#remove(this.#active.filter(({ isLasting }) => isLasting !== true));
  }

  /** Removes all rules. A host that has moved keeps its new address. */
  clear(): Promise<void> {
    return this.#remove(this.#active);
  }

  async #remove(removed: readonly Impairment[]): Promise<void> {
    this.#active = this.#active.filter((impairment) => !removed.includes(impairment));
    await Promise.all(removed.map(({ remove }) => remove()));
  }

  #filter(name: string, paths: readonly Path[], rules: readonly string[]): Promise<Impairment> {
    const byReceiver = [...Map.groupBy(paths, ([, to]) => to)].map(([to, arriving]) => {
      const senders = arriving.flatMap(([from]) => [from.address, from.namedAddress]);
      return [to, rules.map((rule) => `ip saddr { ${senders.join(", ")} } ${rule}`)] as const;
    });
    return this.#install(name, "input", new Map(byReceiver));
  }

  async #install(name: string, hook: Hook, rules: ReadonlyMap<Host, readonly string[]>): Promise<Impairment> {
    const table = `fault${++this.#tables}`;
    const onAll = (script: (rules: readonly string[]) => string): Promise<readonly string[]> =>
      Promise.all([...rules].map(([{ machine }, own]) => machine.run(script(own))));
    await onAll((own) => addTable(table, hook, own));
    return {
      name,
      count: async () =>
        sumOf(/counter packets (\d+)/g, (await onAll(() => `nft list chain ip ${table} arriving`)).join()),
      remove: () => onAll(() => `nft delete table ip ${table}`),
    };
  }
}

type Hook = "input" | "prerouting";

function addTable(table: string, hook: Hook, rules: readonly string[]): string {
  return `nft 'table ip ${table} { ${FLOWS}; chain arriving { type filter hook ${hook} priority 0; ${rules.join("; ")}; }; }'`;
}

function limitRate(device: string, megabitsPerSecond: number): string {
  return `tc qdisc add dev ${device} root tbf rate ${megabitsPerSecond}mbit burst 32kb latency 50ms`;
}

function sumOf(pattern: RegExp, text: string): number {
  return [...text.matchAll(pattern)].reduce((sum, [, count]) => sum + Number(count), 0);
}
