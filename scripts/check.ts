// `npm run check`: runs all static checks in parallel, and prints the output of those that fail.
import { spawn } from "node:child_process";
import path from "node:path";

interface Check {
  readonly name: string;
  /** The program, a file in node_modules/.bin or "node", and its arguments. */
  readonly command: readonly [string, ...string[]];
}

/**
 * Both versions of TypeScript name their program `tsc`, so only the path selects one. Several threads would each check
 * the shared types again, while the other checks already keep the cores busy.
 */
const TSC = ["node", "node_modules/typescript-7/bin/tsc", "--singleThreaded"] as const;

const CHECKS: readonly Check[] = [
  {
    name: "format and lint",
    command: ["biome", "ci", "--error-on-warnings", "--max-diagnostics=100", "--colors=off", "."],
  },
  { name: "types", command: [...TSC, "-p", "tsconfig.json"] },
  { name: "types of the pure folders", command: [...TSC, "-p", "tsconfig.pure.json"] },
  { name: "types of the pages", command: [...TSC, "-p", "web/tsconfig.json"] },
  { name: "import direction", command: ["node", "scripts/check-imports.ts"] },
  { name: "dead code", command: ["knip", "--no-progress"] },
];

const root = path.dirname(import.meta.dirname);
const binaries = path.join(root, "node_modules", ".bin");
/** By default, knip's parser allocates a buffer of 6 GiB, which Linux rejects on a machine with less memory. */
const env = { ...process.env, KNIP_DISABLE_RAW_TRANSFER: "1" };

const results = await Promise.all(CHECKS.map((check) => run(check).then(report)));
if (results.includes(false)) {
  console.log("check failed; `npm run fix` formats the code and applies automatic fixes");
  process.exitCode = 1;
}

interface Result {
  readonly check: Check;
  readonly passed: boolean;
  readonly output: string;
  readonly seconds: number;
}

/** Prints a result, and returns whether the check passed. */
function report({ check, passed, output, seconds }: Result): boolean {
  console.log(`${passed ? "ok    " : "FAILED"} ${check.name} (${seconds.toFixed(1)} s)`);
  if (!passed) console.log(output);
  return passed;
}

function run(check: Check): Promise<Result> {
  const began = performance.now();
  const [program, ...words] = check.command;
  const file = program === "node" ? process.execPath : path.join(binaries, program);
  const child = spawn(file, words, { cwd: root, env, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  const collect = (chunk: string): void => {
    output += chunk;
  };
  child.stdout.setEncoding("utf8").on("data", collect);
  child.stderr.setEncoding("utf8").on("data", collect);
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (status) => {
      resolve({ check, passed: status === 0, output, seconds: (performance.now() - began) / 1000 });
    });
  });
}
