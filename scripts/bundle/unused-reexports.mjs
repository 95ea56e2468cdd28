// An esbuild plugin that drops unused re-exports from the library and the web pages.
import path from "node:path";

/**
 * Leaves out a file that an index re-exports, if none of its exports is used. esbuild would keep it for its possible
 * side effects: `keelson/testing` would load the JSON gateway with ws, and the scenario files with zod.
 * @type {import("esbuild").Plugin}
 */
export const withoutUnusedReexports = {
  name: "without-unused-reexports",
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.ts$/ }, ({ path: file, importer, resolveDir }) =>
      path.basename(importer) === "index.ts" ? { path: path.join(resolveDir, file), sideEffects: false } : undefined,
    );
  },
};
