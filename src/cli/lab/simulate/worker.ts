// The entry point of a `keelson simulate` worker process.
import { prepareCourseJob } from "../../../course/distribution/index.ts";
import type { CourseConfig } from "../../../course/runner/index.ts";
import { prepareJob, serve } from "../../../lab/campaign/index.ts";
import { SYSTEMS } from "../../../lab/systems/index.ts";

serve<CourseConfig>((job) => (job.kind === "course" ? prepareCourseJob(job) : prepareJob(job, SYSTEMS)));
