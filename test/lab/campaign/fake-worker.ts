// A `keelson simulate` worker that returns fake results.
import { serve } from "../../../src/lab/campaign/serve.ts";
import { fakeRun } from "./fake-runs.ts";

serve((job) => (task) => fakeRun(job, task));
