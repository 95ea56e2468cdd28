// A deliberately broken fault that must fail both of runTrial's checks: its firewall rule matches no packets, and
// healing does not bring the follower's link back up.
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
