// `npm run seeds`: runs fresh simulator seeds for a given time, without updating the pages in docs/evidence.
import { runFreshSeeds } from "./evidence/fresh-seeds.ts";

process.exitCode = await runFreshSeeds();
