// `npm run reliability`: measures what docs/evidence/reliability.md states, and writes its tables. --help lists the
// parts.
import { runEvidenceCommand } from "./evidence/command.ts";
import { RELIABILITY_PAGE } from "./evidence/reliability-blocks.ts";
import { RELIABILITY_PARTS } from "./evidence/reliability-parts.ts";

await runEvidenceCommand(RELIABILITY_PAGE, RELIABILITY_PARTS);
