// Differential testing: runs random operation sequences against two servers and compares every response.
import { parseArgs } from "node:util";
import { PRODUCTS, type Product } from "../support/cluster/member-process.ts";
import { type CampaignResult, runCampaign, SUBJECTS, seedsFrom } from "./differential/campaign.ts";

const USAGE = `node test/etcd/differential.ts [--left etcd] [--right keelson] [--about keys|users] [--seeds 1..200] [--length 60]
                               [--size 1] [--gateway] [--differences 1]
`;

const { values } = parseArgs({
  options: {
    left: { type: "string", default: "etcd" },
    right: { type: "string", default: "keelson" },
    about: { type: "string", default: "keys" },
    seeds: { type: "string", default: "1..200" },
    length: { type: "string", default: "60" },
    size: { type: "string", default: "1" },
    gateway: { type: "boolean", default: false },
    differences: { type: "string", default: "1" },
    help: { type: "boolean", default: false },
  },
});

if (values.help) {
  process.stdout.write(USAGE);
  process.exit();
}

const range = /^(\d+)(?:\.\.(\d+))?$/.exec(values.seeds);
if (range === null) fail(`--seeds ${values.seeds}: expected a number or a range such as 1..2000`);
const [from, to] = [Number(range?.[1]), Number(range?.[2] ?? range?.[1])];

const result: CampaignResult = await runCampaign({
  left: product(values.left),
  right: product(values.right),
  about: subject(values.about),
  seeds: seedsFrom(from, to - from + 1),
  length: positive("length", values.length),
  size: positive("size", values.size),
  gateway: values.gateway,
  differencesMax: positive("differences", values.differences),
  onProgress: (line) => process.stdout.write(`${line}\n`),
});
process.stdout.write(`${result.summary}\n`);
if (result.reports.length > 0) process.exitCode = 1;

function product(word: string): Product {
  const found = PRODUCTS.find((one) => one === word);
  return found ?? fail(`"${word}": expected one of ${PRODUCTS.join(", ")}`);
}

function subject(word: string): keyof typeof SUBJECTS {
  if (word === "keys" || word === "users") return word;
  return fail(`--about ${word}: expected one of ${Object.keys(SUBJECTS).join(", ")}`);
}

function positive(flag: string, text: string): number {
  return /^[1-9]\d*$/.test(text) ? Number(text) : fail(`--${flag} ${text}: expected a positive integer`);
}

function fail(message: string): never {
  process.stderr.write(`differential: ${message}\n`);
  process.exit(2);
}
