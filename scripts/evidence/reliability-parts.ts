// The runs of docs/evidence/reliability.md.
import { etcdVersion } from "../../test/support/system-programs.ts";
import { whyNoHosts } from "../../test/torture/network/impairments.ts";
import { type Campaign, campaignPart, FIRST_SEED } from "./campaign-part.ts";
import { type Part, type Parts, type Printed, type Program, programPart, Refusal, runCommand } from "./part.ts";
import { type Tabulated, tableFrom } from "./printed-table.ts";

export interface ReliabilityResults {
  readonly exhaustive: Printed;
  readonly differential: Printed;
  readonly kills: Printed;
  readonly network: Printed;
  readonly soak: Printed;
  readonly unattended: Printed;
  readonly endurance: Printed;
  readonly engine: Printed;
  readonly pm2: Tabulated;
  readonly programs: Tabulated;
  readonly coverage: Tabulated;
  readonly twice: Campaign;
  readonly core: Campaign;
  readonly join: Campaign;
  readonly full: Campaign;
  readonly members: Campaign;
}

const VIOLATIONS = /^violations: \d+$/m;

const hasFailed = (printed: Printed): boolean => printed.hasFailed;

/** The resumable parts come last, so that they use whatever remains of the time limit. */
export const RELIABILITY_PARTS: Parts<ReliabilityResults> = {
  exhaustive: programPart({
    minutes: 2,
    command: "bin/keelson simulate --exhaustive",
    size: { real: "timeouts=2,proposals=1,crashes=0", tiny: "timeouts=1,proposals=1,crashes=0" },
    run: (command) => runCommand(command, { verdict: / states, / }),
    hasFailed,
  }),
  differential: programPart<Printed>({
    minutes: 1,
    command: "node test/etcd/differential.ts",
    size: { real: `--seeds ${FIRST_SEED}..${FIRST_SEED + 149}`, tiny: "--seeds 1..2" },
    async run(command) {
      const printed = await runCommand(command, { verdict: / \d+ differences$/m });
      return { ...printed, peer: `etcd ${etcdVersion()}` };
    },
    hasFailed,
  }),
  kills: torturePart(2, { real: `--kills 20 --seed ${FIRST_SEED}`, tiny: "--kills 1 --clients 3 --seed 7" }),
  network: torturePart(2, {
    real: `--network-faults 17 --secure --clients 8 --seed ${FIRST_SEED}`,
    tiny: "--network-faults 1 --clients 3 --seed 7",
  }),
  soak: programPart({
    minutes: 2.5,
    command: "node test/torture/soak/soak.ts",
    size: { real: `--minutes 2 --programs 200 --seed ${FIRST_SEED}`, tiny: "--minutes 0.5 --programs 4 --seed 7" },
    run: (command) => runCommand(command, { verdict: VIOLATIONS }),
    hasFailed,
  }),
  unattended: torturePart(5.5, {
    real: `--year --minutes 5 --seed ${FIRST_SEED}`,
    tiny: "--year --minutes 1 --only wiped --seed 7",
  }),
  // A member's memory grows for about ten minutes, so the growth check compares the two thirds after that.
  endurance: torturePart(32, {
    real: `--endurance --minutes 30 --rounds 6 --seed ${FIRST_SEED}`,
    tiny: "--endurance --minutes 1 --rounds 1 --seed 7",
  }),
  engine: programPart({
    minutes: 1.5,
    command: "npm run seeds:engine --",
    size: { real: "--minutes 1", tiny: "--seed 1 --workload mixed" },
    run: (command) => runCommand(command, { verdict: /^seeds passed: \d+$/m }),
    hasFailed,
  }),
  pm2: programPart({
    minutes: 1.5,
    command: "node test/embedded/pm2/main.ts",
    size: { real: `--seconds 40 --kills 6 --seed ${FIRST_SEED}`, tiny: "--seconds 1 --kills 1" },
    run: tableFrom,
  }),
  programs: programPart({
    minutes: 2,
    command: "node test/testing/find-bugs.ts",
    size: { real: "--seeds 12 --corrected 4", tiny: "--seeds 1 --corrected 1 lost-job" },
    run: tableFrom,
  }),
  coverage: programPart({
    minutes: 1.5,
    command: "npm run coverage:simulator --",
    size: { real: "--to 25", tiny: "--to 1" },
    run: tableFrom,
  }),
  twice: campaignPart("--system core --twice", { seeds: 100, minutes: 0.5 }),
  core: campaignPart("--system core", { seeds: 34_000, minutes: 10 }),
  join: campaignPart("--system join", { seeds: 4500, minutes: 10 }),
  full: campaignPart("--system full", { seeds: 3700, minutes: 10 }),
  members: campaignPart("--system members", { seeds: 9000, minutes: 10 }),
};

/** Creates a torture test part. It fails without network namespaces, instead of falling back to loopback. */
function torturePart(minutes: number, size: Program<Printed>["size"]): Part<Printed> {
  return programPart({
    minutes,
    command: "npm run torture --",
    size,
    async run(command) {
      const reason = whyNoHosts();
      if (reason !== undefined) throw new Refusal(`the torture test with separate hosts ${reason}`);
      return runCommand(command, { verdict: VIOLATIONS });
    },
    hasFailed,
  });
}
