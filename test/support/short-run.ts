// Short runs: the CI gate and .ci/oldest-node skip the slowest cases of a few files that they otherwise run.
import { SHORT_RUN } from "../../scripts/test-runner/skips.ts";

/** The `skip` option of a test that a short run leaves out. The runner lists each such test in its summary. */
export const skipInShortRun = process.env["KEELSON_SHORT_RUN"] !== undefined && SHORT_RUN;
