// The location of the worker program.
import path from "node:path";
import { fileURLToPath } from "node:url";

/** The worker is in the same directory as this module: worker.ts in the sources, and worker.mjs in a bundle. */
export const WORKER_PATH = fileURLToPath(new URL(`./worker${path.extname(import.meta.url)}`, import.meta.url));
