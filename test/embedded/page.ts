// The code on the page docs/use/embedded.md.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { ROOT } from "../support/repository.ts";

const page = readFileSync(path.join(ROOT, "docs", "use/embedded.md"), "utf8");
const blocks = [...page.matchAll(/^```[jt]s\n(.*?)^```/gms)].map(([, code = ""]) => code);
assert.equal(blocks.length, 5, "every block has a test");

const [alone = "", worker = "", copy = "", nextConfig = "", nextDatabase = ""] = blocks;
export const EXAMPLES = { worker, alone, copy, nextConfig, nextDatabase };
