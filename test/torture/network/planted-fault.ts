// A trial that must fail both of its checks: its rule matches no packet, and healing doesn't repair its damage.
import { Cluster } from "../../support/cluster/cluster.ts";
import type { NetworkFault } from "./catalogue.ts";
import { Hosts } from "./hosts.ts";
import { hubJob } from "./hub-job.ts";
import { runTrial, type Trial } from "./trial.ts";

const PLANTED: NetworkFault = {
  name: "planted",
  async begin(network, { leader, follower }) {
    await network.drop([[follower, leader]], "tcp dport 9");
    await follower.machine.run("ip link set eth0 down");
  },
};

export const runPlantedFault = hubJob(import.meta, async function runPlantedFault(): Promise<Trial> {
  await using hosts = await Hosts.create(2);
  const cluster = await Cluster.start({ product: "keelson", hosts: hosts.members });
  return await runTrial(cluster, hosts, { fault: PLANTED, durationMs: 0, limitMs: 1000 });
});
