// `npm run performance`: runs the benchmarks of docs/evidence/performance.md, and rewrites its tables. See --help.
import { runEvidenceCommand } from "./evidence/command.ts";
import { PERFORMANCE_PAGE } from "./evidence/performance-blocks.ts";
import { PERFORMANCE_PARTS } from "./evidence/performance-parts.ts";

await runEvidenceCommand(PERFORMANCE_PAGE, PERFORMANCE_PARTS);
