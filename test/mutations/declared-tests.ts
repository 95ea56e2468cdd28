// Whether a named test exists, judging by the text of its file.
import path from "node:path";
import { readSource } from "./patched-modules.ts";
import { escapeRegExp, type TestName } from "./tests-against-patches.ts";

/** The name may begin with those of its suites. */
export function isDeclared({ file, name }: TestName): boolean {
  return name.split(" > ").every((own) => declares(file, own));
}

/** Whether the file, or one that it imports from its own folder, spells this name of a test or a suite. */
function declares(file: string, name: string): boolean {
  const source = readSource(file);
  const neighbours = [...source.matchAll(/ from "\.\/([^"]+)"/g)].map(([, other = ""]) => other);
  const text = [source, ...neighbours.map((other) => readSource(path.join(path.dirname(file), other)))].join("\n");
  const templates = [...text.matchAll(/\b(?:test|describe)\(`([^`]+)`/g)].map(([, template = ""]) => template);
  return text.includes(JSON.stringify(name)) || templates.some((template) => fits(template, name));
}

/** Any text may stand for a placeholder of the template. */
function fits(template: string, name: string): boolean {
  return new RegExp(
    `^${template
      .split(/\$\{.*?\}/)
      .map(escapeRegExp)
      .join(".*")}$`,
  ).test(name);
}
