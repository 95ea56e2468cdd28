// `npm run bench`: three members of Keelson and three of a peer product on this machine, measured alternately with the
// same client.

import { existsSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { bundlePrograms } from "../bundles.ts";
import { fail, positiveNumber, wholeNumber } from "../command-line.ts";
import { COMPARISONS } from "./comparisons.ts";
import { type Compared, compare, type Figure, markdownOf, tableOf } from "./report.ts";

const HELP = `Usage: npm run bench -- --peer etcd|nats|floor [--quick] [options]

Compares three-member clusters of Keelson and a peer product, alternately, with the same client and default settings.

  --peer etcd       all rows; for another version put its programs first on the PATH
  --peer nats       the client library, compared with NATS KV; .ci/from-testing nats installs the server
  --peer floor      sequential puts, compared with a baseline that only sends and syncs the bytes
  --peer release    the previous release's server, with the current client on both sides
  --peer keelson    Keelson against itself, which shows the measurement noise
  --also-etcd DIR   with --peer etcd: also measure the etcd in this directory, in the same rounds
  --quick           short rounds, 20,000 keys: a first impression in a few minutes
  --rounds N        rounds of every row (5; quick: 2); a load of more than 100,000 keys has one
  --seconds N       length of a round (5; quick: 2)
  --keys N,N,...    how many keys to load (10000,100000; quick: 20000; 0: none)
  --only WORD       only the rows whose name contains the word
  --brief           only the basic put, get and watch rows, and idle memory
  --tls             use mutual TLS for clients and members
  --json FILE       write everything as JSON, again after each row
  --markdown        print the table as Markdown

Each row is printed when it is done. The p99 is computed over all rounds, and needs 2,000 samples.
Ratios above 1 mean that keelson is better. Results are reliable only on an idle machine.
`;

const { values } = parseArgs({
  options: {
    peer: { type: "string", default: "etcd" },
    "also-etcd": { type: "string" },
    quick: { type: "boolean", default: false },
    rounds: { type: "string" },
    seconds: { type: "string" },
    keys: { type: "string" },
    only: { type: "string", default: "" },
    brief: { type: "boolean", default: false },
    tls: { type: "boolean", default: false },
    json: { type: "string" },
    markdown: { type: "boolean", default: false },
    help: { type: "boolean", short: "h", default: false },
  },
});

const { quick, only, brief, tls: secure, "also-etcd": alsoEtcd } = values;
const rounds = wholeNumber("rounds", values.rounds ?? (quick ? "2" : "5"));
const seconds = positiveNumber("seconds", values.seconds ?? (quick ? "2" : "5"));
const keys = (values.keys ?? (quick ? "20000" : "10000,100000"))
  .split(",")
  .map((text) => wholeNumber("keys", text))
  .filter((count) => count > 0);

if (values.help) {
  console.log(HELP);
} else {
  await run(values.peer);
}

async function run(peer: string): Promise<void> {
  const comparison =
    COMPARISONS.get(peer) ?? fail(`--peer ${peer}: must be one of ${[...COMPARISONS.keys()].join(", ")}`);
  if (rounds === 0) fail("--rounds must be at least 1");
  if ((peer === "nats" || peer === "floor") && (secure || brief || values.keys !== undefined))
    fail(`--peer ${peer} does not support --tls, --brief or --keys`);
  if (alsoEtcd !== undefined && peer !== "etcd") fail("--also-etcd needs --peer etcd");
  if (alsoEtcd !== undefined && !existsSync(path.join(alsoEtcd, "etcd")))
    fail(`--also-etcd ${alsoEtcd}: the directory does not contain etcd`);
  const missing = comparison.missing();
  if (missing !== false) fail(missing);
  bundlePrograms();
  const compared: Compared[] = [];
  const onRow = (figures: readonly Figure[]): void => {
    const row = figures.map(compare);
    const isFirst = compared.length === 0;
    compared.push(...row);
    console.log(values.markdown ? markdownOf(row, { withHead: isFirst }) : tableOf(row));
    writeJson(compared);
  };
  const figures = await comparison.run({ rounds, seconds, keys, only, brief, secure, alsoEtcd, onRow });
  if (figures.length === 0) fail(`--only ${only}: no row's name contains this`);
}

function writeJson(compared: readonly Compared[]): void {
  if (values.json === undefined) return;
  const machine = { cpu: os.cpus()[0]?.model, cores: os.cpus().length, kernel: os.release(), node: process.version };
  const peer = [...new Set(compared.map(({ peerName }) => peerName))].join(" and ");
  writeFileSync(
    values.json,
    `${JSON.stringify({ peer, rounds, seconds, machine, figures: compared }, undefined, 2)}\n`,
  );
}
