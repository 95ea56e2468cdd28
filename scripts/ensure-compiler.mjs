// The first step of `npm run build`: runs the setup if the compiler is missing, as it is in a fresh clone. An install
// from a git URL builds too, and must keep the packages that npm has just installed.
// Plain JavaScript for Node 18: it may run before Node 26 is installed. The `hash -r` after this step makes the shell
// find that newer Node.
import { existsSync } from "node:fs";

if (!existsSync(new URL("../node_modules/typescript-7/bin/tsc", import.meta.url))) await import("./setup.mjs");
