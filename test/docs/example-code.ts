// Reads the code of the manual and of examples/, and writes edited copies that tests can run.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

export type Edit = readonly [from: string | RegExp, to: string];

export const readSource = (file: string): string => readFileSync(path.join(ROOT, file), "utf8");

/** Returns a JavaScript or TypeScript block of the section `heading`. */
export function codeBlock(page: string, heading: string, index = 0): string {
  const sections = readSource(page).split(/^#+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  return [...section.matchAll(/```[jt]s\n(.*?)```/gs)][index]?.[1] ?? assert.fail(`${page}: no code in "${heading}"`);
}

/** Writes `code` to a temporary file, and returns its path. Fails if an edit changes nothing. */
export function writeEdited(code: string, edits: readonly Edit[], name = "example.mts"): string {
  let edited = code;
  for (const [from, to] of edits) {
    const next = edited.replace(from, to);
    assert.notEqual(next, edited, `the code lacks ${from}`);
    edited = next;
  }
  const file = path.join(temporaryDirectory(), name);
  writeFileSync(file, edited);
  return file;
}
