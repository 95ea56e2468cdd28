// Computes score distributions by running a config with many seeds in virtual time.
export { distributionsOf, type RunSample } from "../../lab/campaign/index.ts";
export { prepareCourseJob } from "./course-job.ts";
export { MemoryDisk } from "./memory-disk.ts";
export { runOwnReplica } from "./own-replica.ts";
export { formatDistributions } from "./tables.ts";
