// The database files in an engine's directory. Each is named after its generation and format, such as `1.sqlite`. A
// defragmentation or a conversion creates the next generation, and only the newest generation is ever opened.
import { existsSync, readdirSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { LMDB } from "../lmdb/lmdb-format.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import type { FileFormat } from "./store-file.ts";

export interface Generation {
  readonly number: number;
  readonly format: FileFormat;
}

export function pathOf(directory: string, { number, format }: Generation): string {
  return path.join(directory, `${number}.${format.extension}`);
}

/** Returns undefined if the directory has no database file. */
export function newestGeneration(directory: string): Generation | undefined {
  const generations = readdirSync(directory).flatMap((name) => parseName(name) ?? []);
  return generations.sort((a, b) => a.number - b.number).at(-1);
}

/** Deletes what a crash during a defragmentation left: the old file, or an incomplete copy. */
export function removeOtherGenerations(directory: string, kept: Generation): void {
  const keptFiles = filesOf(pathOf(directory, kept), kept.format);
  for (const name of readdirSync(directory)) {
    const file = path.join(directory, name);
    if (!keptFiles.includes(file)) rmSync(file, { force: true });
  }
}

/** Deletes a database file and its companion file, if they exist. */
export function removeDatabase(file: string, format: FileFormat): void {
  for (const each of filesOf(file, format)) rmSync(each, { force: true });
}

/** Renames a closed database file. Its companion file moves too, because a new one might not fit on the disk. */
export function renameDatabase({ from, to }: { readonly from: string; readonly to: string }, format: FileFormat): void {
  const suffix = format.companionSuffix;
  if (existsSync(from + suffix)) renameSync(from + suffix, to + suffix);
  renameSync(from, to);
}

function filesOf(file: string, { companionSuffix }: FileFormat): readonly string[] {
  return [file, file + companionSuffix];
}

function parseName(name: string): Generation | undefined {
  const [, digits, extension] = /^([1-9]\d*)\.(\w+)$/.exec(name) ?? [];
  const format = [SQLITE, LMDB].find((each) => each.extension === extension);
  return format && { number: Number(digits), format };
}
