// Finds and loads the configs given on the command line: file paths, names of the course's configs, or `all`.
import { existsSync, readdirSync } from "node:fs";
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import { type LoadedCourseConfig, parseConfig } from "../../course/runner/index.ts";
import { readTextFile, SETTINGS_BYTES_MAX } from "../../platform/input/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { ConfigError } from "../flags.ts";
import { PACKAGE_ROOT } from "../package.ts";

/** The course's own configs, in the order in which `all` runs them. */
export const COURSE_CONFIGS = [
  "simple-1",
  "simple-2",
  "unreliable-1",
  "unreliable-2",
  "unreliable-3",
  "crash-1",
  "crash-2",
  "crash-3",
  "crash-4",
  "partition-1",
  "partition-2",
  "partition-3",
  "partition-4",
  "advanced-1",
  "advanced-2",
  "advanced-3",
  "advanced-4",
];

const CONFIGS = path.join(PACKAGE_ROOT, "configs");

/**
 * Loads the configs in the given order, skips duplicate files, and gives each config a unique name. Prints warnings to
 * stderr. Throws ConfigError if a config is missing or invalid.
 */
export function loadConfigs(names: readonly string[]): readonly LoadedCourseConfig[] {
  const files = names
    .flatMap((name) => (name === "all" && !existsSync(name) ? COURSE_CONFIGS : [name]))
    .map(configFile);
  const resolved = files.map((file) => path.resolve(file));
  return withUniqueNames(files.filter((_, index) => resolved.indexOf(resolved[index] ?? "") === index).map(load));
}

/** Resolves `name` to an existing file, or to a bundled config given as NAME or configs/NAME.json. */
function configFile(name: string): string {
  if (existsSync(name)) return name;
  const bundledFile = path.join(CONFIGS, `${path.basename(name, ".json")}.json`);
  const isUsualPath = name === path.basename(name) || path.dirname(path.normalize(name)) === "configs";
  if (isUsualPath && existsSync(bundledFile)) return path.relative(process.cwd(), bundledFile);
  throw new ConfigError(
    `there is no config "${name}"; specify a file, all, or one of ${bundledConfigNames().join(", ")}`,
  );
}

function bundledConfigNames(): string[] {
  const found = readdirSync(CONFIGS).map((file) => path.basename(file, ".json"));
  return [...COURSE_CONFIGS, ...found.filter((name) => !COURSE_CONFIGS.includes(name)).sort()];
}

function load(file: string): LoadedCourseConfig {
  const result = parseConfig(readConfigText(file), { file });
  if (!result.ok) throw new ConfigError(result.problems.join("\nkeelson: "));
  for (const warning of result.warnings) writeStderr(`keelson: warning: ${warning}\n`);
  return { config: result.config, path: file };
}

function readConfigText(file: string): string {
  try {
    return readTextFile(file, { bytesMax: SETTINGS_BYTES_MAX });
  } catch (error) {
    throw new ConfigError(`cannot read ${file}: ${messageOf(error)}`);
  }
}

/** Reports identify configs by name, so files with the same name in different folders are named by their paths. */
function withUniqueNames(loaded: readonly LoadedCourseConfig[]): readonly LoadedCourseConfig[] {
  return loaded.map(({ config, path: file }) => {
    const isUnique = loaded.filter((other) => other.config.name === config.name).length === 1;
    const name = isUnique ? config.name : file.replace(/\.json$/, "").replaceAll(/[\\/]/g, "_");
    return { config: { ...config, name }, path: file };
  });
}
