// `npm run seeds`: runs fresh seeds of the simulated systems for a given time. It changes no page.
import { runFreshSeeds } from "./evidence/fresh-seeds.ts";

process.exitCode = await runFreshSeeds();
