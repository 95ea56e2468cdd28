// `npm run reliability`: runs the tests of docs/evidence/reliability.md, and rewrites its tables. See --help.
import { runEvidenceCommand } from "./evidence/command.ts";
import { RELIABILITY_PAGE } from "./evidence/reliability-blocks.ts";
import { RELIABILITY_PARTS } from "./evidence/reliability-parts.ts";

await runEvidenceCommand(RELIABILITY_PAGE, RELIABILITY_PARTS);
