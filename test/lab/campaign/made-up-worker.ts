// A worker of `keelson simulate` that answers with made-up runs.
import { serve } from "../../../src/lab/campaign/serve.ts";
import { madeUpRun } from "./made-up-runs.ts";

serve((job) => (task) => madeUpRun(job, task));
