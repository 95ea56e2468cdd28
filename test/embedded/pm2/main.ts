// Runs soak.ts at its full size, with the packed and installed package. Needs Linux.
// Usage: node test/embedded/pm2/main.ts [--seconds 600] [--kills 100] [--seed 1]
import path from "node:path";
import { parseArgs } from "node:util";
import { installPackage, project } from "../../support/installed-package.ts";
import { installConsumers, toolIn } from "../consumers.ts";
import { soak } from "./soak.ts";

const count = (value: number) => ({ type: "string", default: `${value}` }) as const;
const { values } = parseArgs({ options: { seconds: count(600), kills: count(100), seed: count(1) } });
const size = { seconds: Number(values.seconds), kills: Number(values.kills), seed: Number(values.seed) };
if (!Object.values(size).every((value) => Number.isInteger(value) && value > 0)) {
  console.error("--seconds, --kills and --seed are whole numbers above 0");
  process.exit(2);
}

const installed = installConsumers();
installPackage();
await installed();
const counts = await soak({ ...size, keelson: path.join(project, "node_modules", "keelson"), pm2: toolIn("pm2") });
console.log("| figure | count |\n|---|---:|");
for (const [name, value] of Object.entries(counts)) console.log(`| ${name} | ${value.toLocaleString("en")} |`);
