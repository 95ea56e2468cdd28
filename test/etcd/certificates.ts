// Compares which certificates etcd and Keelson accept, using randomly generated PKIs.
import { parseArgs } from "node:util";
import { runCampaign } from "./certificates/campaign.ts";
import { seedsFrom } from "./differential/campaign.ts";

const { values } = parseArgs({
  options: { seeds: { type: "string", default: "1..48" }, help: { type: "boolean", default: false } },
});
const [, from, to = from] = /^(\d+)(?:\.\.(\d+))?$/.exec(values.seeds) ?? [];
if (values.help || from === undefined) {
  process.stdout.write("node test/etcd/certificates.ts [--seeds 1..48]\n");
  process.exit(values.help ? 0 : 2);
}

const { summary, failures } = await runCampaign({
  seeds: seedsFrom(Number(from), Number(to) - Number(from) + 1),
  onFailure: (report) => process.stdout.write(`${report}\n`),
});
process.stdout.write(`${summary}\n`);
if (failures.length > 0) process.exitCode = 1;
