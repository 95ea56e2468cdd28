// A `keelson simulate` worker that returns fake results.
import { serve } from "../../../src/lab/campaign/serve.ts";
import { madeUpRun } from "./made-up-runs.ts";

serve((job) => (task) => madeUpRun(job, task));
