// A step of `npm run build`: empties dist/, except for the pages. A member or a viewer may be serving those,
// and scripts/build-site.ts replaces each of them atomically.
// Plain JavaScript for Node 18, because npm may run it under the user's Node.
import { mkdirSync, readdirSync, rmSync } from "node:fs";

const dist = new URL("../dist/", import.meta.url);

mkdirSync(dist, { recursive: true });
for (const name of readdirSync(dist)) if (name !== "site") rmSync(new URL(name, dist), { recursive: true });
