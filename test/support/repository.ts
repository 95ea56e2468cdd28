// Paths in this repository.
import path from "node:path";

export const ROOT = path.resolve(import.meta.dirname, "../..");

/** The CLI launcher that users run. */
export const KEELSON = path.join(ROOT, "bin", "keelson");
