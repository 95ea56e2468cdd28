// The network faults, by family.
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../../src/base/index.ts";
import { PORTS } from "../../support/cluster/cluster.ts";
import type { Host } from "./hosts.ts";
import type { Impairments, Path } from "./impairments.ts";

/** The hosts by their role when a fault begins. */
export interface Scene {
  readonly leader: Host;
  /** One of the followers. */
  readonly follower: Host;
  readonly followers: readonly Host[];
  readonly members: readonly Host[];
  /** The members and the clients' host. */
  readonly all: readonly Host[];
  readonly durationMs: number;
}

export interface NetworkFault {
  readonly name: string;
  begin(network: Impairments, scene: Scene): Promise<unknown>;
  /** True if the fault has an effect only while large values are being written. */
  readonly needsLargeWrites?: boolean;
  /** No member reaches another, so no write may be acknowledged. */
  readonly stopsWrites?: boolean;
}

const NARROW_MEGABITS = 8;
/** Simulates a tunnel with a small MTU whose ICMP "fragmentation needed" messages are filtered. */
const TOO_LARGE = "ip length > 1400";

export const FAMILIES = {
  "silent drops": [
    {
      name: "the leader's host is unreachable",
      begin: (network, { leader, all }) => network.drop(between([leader], all)),
    },
    {
      name: "a follower's host is unreachable",
      begin: (network, { follower, all }) => network.drop(between([follower], all)),
    },
    {
      name: "no member reaches another",
      begin: (network, { members }) => network.drop(paths(members, members)),
      stopsWrites: true,
    },
  ],
  resets: [
    {
      name: "the leader's connections are reset and refused",
      begin: (network, { leader, all }) => network.reset(between([leader], all)),
    },
    {
      name: "all connections are reset once",
      begin: (network, { all }) => network.forget(paths(all, all), "reset"),
    },
  ],
  "one-way partitions": [
    {
      name: "packets from peers to the leader are lost",
      begin: (network, { leader, followers }) => network.drop(paths(followers, [leader])),
    },
    {
      name: "packets from the leader to peers are lost",
      begin: (network, { leader, followers }) => network.drop(paths([leader], followers)),
    },
    {
      name: "the leader's peer port is blocked",
      begin: (network, { leader, followers }) => network.drop(paths(followers, [leader]), `tcp dport ${PORTS.peer}`),
    },
  ],
  "partial partitions": [
    {
      name: "the leader reaches only clients",
      begin: (network, { leader, followers }) => network.drop(between([leader], followers)),
    },
    {
      name: "the leader and one follower are partitioned",
      begin: (network, { leader, follower }) => network.drop(between([leader], [follower])),
    },
  ],
  "narrow links": [
    {
      name: `followers receive ${NARROW_MEGABITS} Mbit/s`,
      begin: (network, { followers }) => Promise.all(followers.map((host) => network.narrow(host, NARROW_MEGABITS))),
      needsLargeWrites: true,
    },
  ],
  "MTU black holes": [
    {
      name: "the leader's large packets to peers are lost",
      begin: (network, { leader, followers }) => network.drop(between([leader], followers), TOO_LARGE),
      needsLargeWrites: true,
    },
    {
      name: "large packets to one follower are lost",
      begin: (network, { follower, members }) => network.drop(between([follower], members), TOO_LARGE),
      needsLargeWrites: true,
    },
  ],
  "forgotten connections": [
    {
      name: "a firewall forgets all connections",
      begin: (network, { all }) => network.forget(paths(all, all), "drop"),
    },
  ],
  "changed addresses": [{ name: "the leader's address changes", begin: (network, { leader }) => network.move(leader) }],
  "silent name servers": [
    {
      name: "DNS times out for an unreachable follower; connections are reset",
      async begin(network, { follower, all, durationMs }) {
        network.silence([follower]);
        await network.reset(between([follower], all));
        await delay(durationMs / 2); // lookups of its name pile up
        await network.forget(paths(all, all), "reset");
      },
    },
    {
      name: "DNS times out for all members; connections are reset",
      begin(network, { members, all }) {
        network.silence(members);
        return network.forget(paths(all, all), "reset");
      },
    },
  ],
} as const satisfies Record<string, readonly NetworkFault[]>;

export const NETWORK_FAULTS: readonly NetworkFault[] = Object.values(FAMILIES).flat();

/** Yields faults forever. Each round has one fault from every family, in random order, and rotates within families. */
export function* randomFaults(prng: Prng): Generator<NetworkFault, never> {
  const families = Object.values(FAMILIES).map((faults) => prng.shuffle<NetworkFault>([...faults]));
  for (let round = 0; ; round++) yield* prng.shuffle(families.flatMap((faults) => faults[round % faults.length] ?? []));
}

function paths(senders: readonly Host[], receivers: readonly Host[]): readonly Path[] {
  return senders.flatMap((from) => receivers.filter((to) => to !== from).map((to) => [from, to] as const));
}

function between(some: readonly Host[], others: readonly Host[]): readonly Path[] {
  return [...paths(some, others), ...paths(others, some)];
}
