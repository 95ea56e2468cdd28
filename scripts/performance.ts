// `npm run performance`: measures what docs/evidence/performance.md states, and writes its tables. --help lists the
// parts.
import { runEvidenceCommand } from "./evidence/command.ts";
import { PERFORMANCE_PAGE } from "./evidence/performance-blocks.ts";
import { PERFORMANCE_PARTS } from "./evidence/performance-parts.ts";

await runEvidenceCommand(PERFORMANCE_PAGE, PERFORMANCE_PARTS);
