// Checks whether a named test exists by searching the source of its file.
import path from "node:path";
import { readSource } from "./patched-modules.ts";

/** One test of one file. */
export interface TestName {
  /** Relative to the project's root. */
  readonly file: string;
  /** The names of its suites and its own, joined by " > ". */
  readonly name: string;
}

/** Returns whether the file declares the test. The name may be prefixed with suite names, joined by " > ". */
export function isDeclared({ file, name }: TestName): boolean {
  return name.split(" > ").every((own) => declares(file, own));
}

/** Whether the file, or one that it imports from its own folder, contains this test or suite name. */
function declares(file: string, name: string): boolean {
  const text = withLocalImports(file).map(readSource).join("\n");
  const templates = [...text.matchAll(/\b(?:test|describe)\(`([^`]+)`/g)].map(([, template = ""]) => template);
  return text.includes(JSON.stringify(name)) || templates.some((template) => fits(template, name));
}

/** The file, and the files of its own folder that it imports directly or indirectly. */
function withLocalImports(file: string): string[] {
  const files = new Set([file]);
  for (const importer of files) {
    for (const [, imported = ""] of readSource(importer).matchAll(/ from "\.\/([^"]+)"/g))
      files.add(path.join(path.dirname(importer), imported));
  }
  return [...files];
}

/** Whether `name` matches a template literal, where each placeholder matches any text. */
function fits(template: string, name: string): boolean {
  const literals = template.split(/\$\{.*?\}/).map(RegExp.escape);
  return new RegExp(`^${literals.join(".*")}$`).test(name);
}
