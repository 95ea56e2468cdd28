// Who may import whom, as dependency-cruiser rules. The folders of src/ form layers; see ARCHITECTURE.md.
import { readdirSync } from "node:fs";
import path from "node:path";
import { cruise, type IConfiguration, type ICruiseResult } from "dependency-cruiser";

/** The folders that each folder of src/ may import. A folder that is not named here is a violation. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  base: [],
  input: [],
  dns: [],
  pki: ["base"],
  certificates: ["pki"],
  mvcc: ["base"],
  raft: ["base"],
  checker: ["base"],
  trace: ["base"],
  explain: ["base", "checker", "trace"],
  wal: ["base", "raft"],
  auth: ["base", "mvcc"],
  replica: ["base", "raft", "mvcc", "wal", "auth"],
  adapters: ["base", "dns", "raft", "mvcc", "wal", "replica"],
  http2: ["base"],
  api: ["base", "mvcc", "auth", "http2"],
  client: ["base", "dns", "pki", "http2", "api"],
  server: ["base", "input", "dns", "pki", "certificates", "raft", "mvcc", "wal", "auth", "replica", "adapters", "api"],
  course: ["base", "input", "raft", "checker", "trace", "explain"],
  simulator: ["base", "raft", "mvcc", "wal", "auth", "replica", "checker", "trace"],
  cli: [
    "base",
    "input",
    "pki",
    "certificates",
    "raft",
    "checker",
    "trace",
    "explain",
    "course",
    "simulator",
    "server",
    "client",
    "api",
  ],
};

/** The folders whose files may import `node:*`. */
const MAY_USE_NODE = ["input", "dns", "pki", "certificates", "adapters", "api", "client", "server", "course", "cli"];

/** Packages whose code is bundled (scripts/bundle/main.mjs): users do not install them. The others for development are tools. */
const BUNDLED = [
  "@peculiar/x509",
  "cli-table3",
  "commander",
  "jose",
  "pino",
  "prom-client",
  "reflect-metadata",
  "sorted-btree",
  "ws",
  "yaml",
  "zod",
];

/** All other folders of src/ are pure. `npm run fix` copies this list to the linter and the compiler. */
export const PURE_FOLDERS: readonly string[] = Object.keys(MAY_IMPORT).filter(
  (folder) => !MAY_USE_NODE.includes(folder),
);

const TEST = "\\.test\\.ts$";

/** What is wrong with the imports of a tree, one line each; `modules` is the number of files that were read. */
export interface ImportReport {
  readonly violations: readonly string[];
  readonly modules: number;
}

/**
 * Checks the imports of all TypeScript files in `root`/src, web, test and bench. A file that dependency-cruiser did not read is a violation, and
 * so is a tree without files: with a compiler that it does not know it reads nothing and finds nothing wrong.
 */
export async function checkImports(root: string, { cruiser = cruise } = {}): Promise<ImportReport> {
  const files = sourceFiles(root);
  const result = files.length === 0 ? undefined : await cruiseFiles(root, { files, cruiser });
  const read = new Set(result?.modules.map((module) => module.source));
  const violations = [
    ...(files.length === 0 ? [`no .ts files in ${path.join(root, "src")}`] : []),
    ...files.filter((file) => !read.has(file)).map((file) => `unread: dependency-cruiser did not read ${file}`),
    ...foldersWithoutRule(files).map((folder) => `no-rule: src/${folder}/ is not in scripts/import-rules.ts`),
    ...(result?.summary.violations ?? []).map((found) => {
      const way = found.cycle?.map((step) => step.name) ?? [found.to];
      return `${found.rule.name}: ${[found.from, ...way].join(" -> ")}`;
    }),
  ];
  return { violations, modules: files.length };
}

async function cruiseFiles(
  root: string,
  { files, cruiser }: { readonly files: string[]; readonly cruiser: typeof cruise },
): Promise<ICruiseResult> {
  const options = {
    baseDir: root,
    validate: true,
    ruleSet: { forbidden: forbidden() },
    doNotFollow: { path: "node_modules" },
    tsPreCompilationDeps: true, // a type is part of a boundary, too
    enhancedResolveOptions: {
      extensions: [".ts", ".tsx"],
      exportsFields: ["exports"],
      conditionNames: ["import", "types"],
    },
  };
  const { output } = await cruiser(files, options);
  if (typeof output === "string") throw new Error(`dependency-cruiser gave text: ${output}`);
  return output;
}

/** All TypeScript files in src/, web/, test/ and bench/, relative to `root`, but for fixtures. */
function sourceFiles(root: string): string[] {
  const found = ["src", "web", "test", "bench"].flatMap((folder) => {
    try {
      return readdirSync(path.join(root, folder), { recursive: true, encoding: "utf8" }).map(
        (file) => `${folder}/${file}`,
      );
    } catch (error) {
      if (error instanceof Error && "code" in error && error.code === "ENOENT") return [];
      throw error;
    }
  });
  return found.filter((file) => /\.tsx?$/.test(file) && !file.startsWith("test/fixtures/")).sort();
}

function foldersWithoutRule(files: readonly string[]): string[] {
  const folders = files.map((file) => /^src\/([^/]+)\//.exec(file)?.[1]);
  return [...new Set(folders)].filter(
    (folder) => folder !== undefined && !Object.hasOwn(MAY_IMPORT, folder),
  ) as string[];
}

function forbidden(): NonNullable<IConfiguration["forbidden"]> {
  const layers = Object.entries(MAY_IMPORT).map(([folder, allowed]) => ({
    name: `layer-${folder}`,
    severity: "error" as const,
    comment: `src/${folder} may import ${allowed.join(", ") || "no other folder"}`,
    from: { path: `^src/${folder}/`, pathNot: TEST },
    to: { path: "^src/", pathNot: `^src/(${[folder, ...allowed].join("|")})/` },
  }));
  return [
    ...layers,
    {
      name: "only-through-index",
      severity: "error",
      comment: "a folder of src/ is imported from outside only through an index.ts",
      from: { path: "^src/([^/]+)/" },
      to: { path: "^src/[^/]+/", pathNot: ["^src/$1/", "/index\\.ts$"] },
    },
    {
      name: "only-through-index-from-root",
      severity: "error",
      from: { path: "^(src/[^/]+\\.ts$)" },
      to: { path: "^src/[^/]+/", pathNot: "/index\\.ts$" },
    },
    { name: "no-cycle", severity: "error", from: {}, to: { circular: true } },
    // "node": what `/// <reference types="node" />` names, the types in @types/node.
    { name: "unresolved", severity: "error", from: {}, to: { couldNotResolve: true, pathNot: "^node$" } },
    {
      name: "no-node-in-pure",
      severity: "error",
      comment: "only shells know Node; the other folders are functions of their inputs",
      from: { path: "^src/", pathNot: [`^src/(${MAY_USE_NODE.join("|")})/`, TEST] },
      to: { dependencyTypes: ["core"] },
    },
    {
      name: "no-development-package",
      severity: "error",
      from: { path: "^src/", pathNot: TEST },
      to: {
        dependencyTypes: ["npm-dev", "npm-no-pkg", "npm-unknown"],
        pathNot: `node_modules/(@types/(node|ws)|${BUNDLED.join("|")})/`,
      },
    },
    {
      name: "pages-import-what-runs-in-a-browser",
      severity: "error",
      comment: "web/ may import the pure folders, and types of what a member tells its page",
      from: { path: "^web/" },
      to: { path: "^src/", pathNot: `^src/((${PURE_FOLDERS.join("|")})/|server/ui/figures\\.ts$)` },
    },
    {
      name: "not-to-test",
      severity: "error",
      from: { pathNot: [TEST, "^test/", "^bench/"] },
      to: { path: [TEST, "^test/", "^bench/"] },
    },
  ];
}
