// node test/torture/soak/soak.ts --minutes 30 [--programs 200] [--seed 1] [--product etcd] [--verbose]
import { parseArgs } from "node:util";
import { PRODUCTS } from "../../support/cluster/member-process.ts";
import { soak } from "./run.ts";
import { summary } from "./summary.ts";

const { values } = parseArgs({
  options: {
    product: { type: "string", default: "keelson" },
    minutes: { type: "string", default: "30" },
    programs: { type: "string", default: "200" },
    seed: { type: "string", default: "1" },
    verbose: { type: "boolean", default: false },
  },
});

const began = performance.now();
let lines = 0;
const options = {
  product:
    PRODUCTS.find((one) => one === values.product) ?? fail(`--product ${values.product}: expected one of ${PRODUCTS}`),
  seconds: 60 * positive("minutes", values.minutes),
  programs: positive("programs", values.programs),
  seed: positive("seed", values.seed),
};
const result = await soak({
  ...options,
  onProgress: (line) => {
    lines++;
    if (values.verbose || lines % 20 === 0 || line.startsWith("VIOLATION"))
      process.stderr.write(`${((performance.now() - began) / 1000).toFixed(1)} s: ${line}\n`);
  },
});
process.stdout.write(`${summary(result, options)}\n`);
if (result.violations.length > 0) process.exitCode = 1;

function positive(flag: string, text: string): number {
  const number = Number(text);
  return number > 0 && Number.isFinite(number) ? number : fail(`--${flag} ${text}: expected a positive number`);
}

function fail(message: string): never {
  process.stderr.write(`soak: ${message}\n`);
  process.exit(2);
}
