// Information about the running package: its version, the location of the manual, and the command that starts it.
import { existsSync, realpathSync } from "node:fs";
import path from "node:path";
import { shellWords } from "../base/index.ts";
import { PACKAGE_ROOT, packageVersion } from "../platform/package/index.ts";

export { PACKAGE_ROOT, packageVersion };

/** Returns the path of a manual page. The path is relative if the page is inside the working directory. */
export function manualPage(name: string): string {
  const file = path.join(PACKAGE_ROOT, "docs", `${name}.md`);
  const relative = path.relative("", file);
  return relative.startsWith("..") || path.isAbsolute(relative) ? file : relative;
}

/** Whether this program runs from a clone of the repository, and not from an installed package. */
export function isInClone(): boolean {
  return existsSync(path.join(PACKAGE_ROOT, "src"));
}

/** The command that starts this program from the user's shell and working directory, quoted for a shell. */
export function programName(): string {
  const launcher = path.join(PACKAGE_ROOT, "bin", "keelson");
  const onPath = findOnUserPath("keelson");
  if (isInClone()) {
    if (onPath !== undefined && realpathSync(onPath) === launcher) return "keelson";
    const script = path.relative(process.cwd(), launcher);
    return shellWords([script.includes(path.sep) ? script : `./${script}`]);
  }
  // npx sets this variable. It runs the package of the current project, whose programs are not on PATH.
  if (process.env["npm_command"] === "exec") return "npx keelson";
  const isOnlyInProject = onPath === undefined && existsSync("node_modules/.bin/keelson");
  return isOnlyInProject ? "npx keelson" : "keelson";
}

/** Skips the directories that npm adds to PATH while it runs a script. */
function findOnUserPath(program: string): string | undefined {
  const directories = (process.env["PATH"] ?? "").split(path.delimiter);
  return directories
    .filter((directory) => !directory.endsWith("node_modules/.bin"))
    .map((directory) => path.join(directory, program))
    .find((file) => existsSync(file));
}
