// Records the compatibility fixtures of releases by running their own code, checked out from the git history.
//
//   node test/releases/record.ts [--programs] [COMMIT...]     all releases unless given; --programs: only the transcripts
//
// Descriptions and transcripts come out the same each time. Stored files don't, so they are written only if the release
// has none yet.
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { declarationsOf } from "./declarations.ts";
import { buildRelease, PROGRAMS, runInProject, transcriptFile } from "./programs.ts";
import { recordStoredFiles } from "./record-stored.ts";
import { checkOut, fixtureOf, RELEASES, type Release, writeFacts } from "./releases.ts";
import { candidateRoutes, servedRoutes } from "./routes.ts";
import { surfaceOf } from "./surface.ts";
import { stepsOf } from "./transcript.ts";

const { values, positionals: asked } = parseArgs({
  options: { programs: { type: "boolean" } },
  allowPositionals: true,
});
const unknown = asked.find((commit) => !RELEASES.some((release) => release === commit));
if (unknown !== undefined)
  throw new Error(`${unknown} is not a release: add it to RELEASES in test/releases/releases.ts`);

for (const release of RELEASES.filter((commit) => asked.length === 0 || asked.includes(commit))) {
  if (values.programs !== true) await recordInterfacesAndFiles(release);
  await recordTranscripts(release);
  console.log(`recorded ${release} in ${fixtureOf(release, "")}`);
}

async function recordInterfacesAndFiles(release: Release): Promise<void> {
  const directory = checkOut(release);
  writeFileSync(fixtureOf(release, "declarations.txt"), declarationsOf(directory));
  writeFacts(release, "surface.txt", await surfaceOf(directory));
  writeFacts(release, "routes.txt", await servedRoutes(directory, await candidateRoutes(directory)));
  if (!existsSync(fixtureOf(release, "stored.tar.gz"))) await recordStoredFiles(release, directory);
}

async function recordTranscripts(release: Release): Promise<void> {
  const built = await buildRelease(release);
  rmSync(fixtureOf(release, "transcripts"), { recursive: true, force: true });
  for (const program of PROGRAMS.filter(({ releases }) => releases.includes(release))) {
    const { transcript, stderr } = await runInProject(program, built);
    const file = transcriptFile(program, release);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, transcript);
    // A program that stops halfway would leave its other steps unchecked.
    if (stepsOf(transcript).get("exit status") !== "0") {
      console.error(`${program.name} failed under ${release}; its steps are in ${file}\n${stderr}`);
      process.exitCode = 1;
    }
  }
}
