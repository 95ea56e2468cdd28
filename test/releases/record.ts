// Writes the fixtures of releases from their own code, which it takes from the history of git.
//
//   node test/releases/record.ts [COMMIT...]     all releases unless given
//
// Descriptions come out the same each time. Stored files don't, so they are written only if the release has none yet.
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { declarationsOf } from "./declarations.ts";
import { recordStoredFiles } from "./record-stored.ts";
import { checkOut, fixtureOf, RELEASES, writeFacts } from "./releases.ts";
import { candidateRoutes, servedRoutes } from "./routes.ts";
import { surfaceOf } from "./surface.ts";

const asked = process.argv.slice(2);
const unknown = asked.find((commit) => !RELEASES.some((release) => release === commit));
if (unknown !== undefined)
  throw new Error(`${unknown} is not a release: add it to RELEASES in test/releases/releases.ts`);

for (const release of RELEASES.filter((commit) => asked.length === 0 || asked.includes(commit))) {
  const directory = checkOut(release);
  mkdirSync(fixtureOf(release, ""), { recursive: true });
  writeFileSync(fixtureOf(release, "declarations.txt"), declarationsOf(directory));
  writeFacts(release, "surface.txt", await surfaceOf(directory));
  writeFacts(release, "routes.txt", await servedRoutes(directory, await candidateRoutes(directory)));
  if (!existsSync(fixtureOf(release, "stored.tar.gz"))) await recordStoredFiles(release, directory);
  console.log(`recorded ${release} in ${fixtureOf(release, "")}`);
}
