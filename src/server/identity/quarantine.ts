// Tracks quarantined data directories: why each was quarantined, and which ones --max-moved-aside deletes.
//
// The file `moved-aside` lists each directory's name and cause, oldest first, so the order does not depend on the
// clock.
import path from "node:path";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { writeDurably } from "./durable-file.ts";
import { readIdentity } from "./identity-file.ts";
import type { DataLayout } from "./layout.ts";

const NAME = /^member\.(?:(?:removed|forked)-[0-9a-f]+|damaged)(?:-\d+)?$/;
/**
 * A directory is renamed to this before deletion, so that a crash never leaves partial data under the original name.
 */
const DELETING = "member.deleting";

const CAUSES = ["removed", "moved", "damaged", "forked"] as const;

export type QuarantineCause = (typeof CAUSES)[number];

export interface QuarantinedDirectory {
  readonly directory: string;
  /** Undefined if an earlier release quarantined the directory, in which case it may be corrupt. */
  readonly cause: QuarantineCause | undefined;
}

type Layout = Pick<DataLayout, "member" | "identity" | "movedAside">;

/** Returns the completely quarantined directories, newest first. */
export function listQuarantined(layout: Layout, files: FileSystem): readonly QuarantinedDirectory[] {
  const listEntries = readQuarantineList(layout, files);
  const directories = quarantineDirectories(layout, files).flatMap((directory) => {
    const identity = path.join(directory, path.basename(layout.identity));
    if (!files.exists(identity)) return [];
    const line = listEntries.findIndex((copy) => copy.directory === directory);
    const cause = listEntries[line]?.cause ?? inferCause(identity, files);
    return { directory, cause, line, modifiedMs: files.modifiedMs(identity) };
  });
  return directories.sort((one, other) => other.line - one.line || other.modifiedMs - one.modifiedMs);
}

/** Creates a quarantine directory and records its cause, unless an interrupted startup has already done so. */
export function beginQuarantine(
  layout: Layout,
  entry: QuarantinedDirectory & { readonly cause: QuarantineCause },
  files: FileSystem,
): void {
  const listEntries = readQuarantineList(layout, files);
  if (listEntries.some(({ directory }) => directory === entry.directory)) return;
  const lines = [...listEntries, entry].map(({ directory, cause }) => `${path.basename(directory)} ${cause}\n`);
  writeDurably(layout.movedAside, lines.join(""), files);
  files.makeDirectory(entry.directory);
}

/** Whether a data directory entry must survive a repair: a quarantined directory, their list, or the repair history. */
export function survivesRepairs(layout: DataLayout, file: string): boolean {
  const isQuarantined = NAME.test(path.basename(file)) || path.basename(file) === DELETING;
  return (
    [layout.repairs, layout.movedAside].includes(file) ||
    (isQuarantined && path.dirname(file) === path.dirname(layout.member))
  );
}

/**
 * Returns the directories to delete so that `max` remain. `directories` is ordered newest first. Diverged directories
 * are always kept, because they may hold the only copy of acknowledged writes. So is the newest corrupt directory,
 * which is needed for diagnosis.
 */
export function expiredQuarantined(
  directories: readonly QuarantinedDirectory[],
  max: number,
): readonly QuarantinedDirectory[] {
  const damaged = directories.find(({ cause }) => cause === "damaged");
  const perhapsDamaged = directories.find(({ cause }) => cause === "damaged" || cause === undefined);
  const unforked = directories.filter(({ cause }) => cause !== "forked");
  return unforked.slice(max).filter((entry) => entry !== damaged && entry !== perhapsDamaged);
}

/** Deletes quarantined directories, and finishes any interrupted deletion. Calls `onDeleted` for each directory. */
export async function deleteQuarantined(
  { member }: Layout,
  directories: readonly QuarantinedDirectory[],
  { files, onDeleted }: { readonly files: FileSystem; readonly onDeleted: (copy: QuarantinedDirectory) => void },
): Promise<void> {
  const deleting = path.join(path.dirname(member), DELETING);
  await files.removeTree(deleting);
  for (const entry of directories) {
    files.rename(entry.directory, deleting);
    files.sync(path.dirname(member));
    await files.removeTree(deleting);
    onDeleted(entry);
  }
}

/** Returns the disk usage of all quarantined directories, including incomplete ones. */
export async function quarantinedBytes(layout: Layout, files: FileSystem): Promise<number> {
  let bytes = await files.sizeOf(path.join(path.dirname(layout.member), DELETING));
  for (const directory of quarantineDirectories(layout, files)) bytes += await files.sizeOf(directory);
  return bytes;
}

/** Returns the entries of the `moved-aside` file whose directories still exist. */
function readQuarantineList(layout: Layout, files: FileSystem): readonly QuarantinedDirectory[] {
  const lines = files.exists(layout.movedAside) ? files.read(layout.movedAside).split("\n") : [];
  const present = quarantineDirectories(layout, files);
  return lines.flatMap((line) => {
    const [name, word] = line.split(" ");
    const directory = present.find((each) => path.basename(each) === name);
    const cause = CAUSES.find((each) => each === word);
    return directory === undefined || cause === undefined ? [] : { directory, cause };
  });
}

function quarantineDirectories({ member }: Layout, files: FileSystem): readonly string[] {
  const parent = path.dirname(member);
  const names = files.exists(parent) ? files.list(parent) : [];
  return names.filter((name) => NAME.test(name)).map((name) => path.join(parent, name));
}

function inferCause(file: string, files: FileSystem): QuarantineCause | undefined {
  if (path.basename(path.dirname(file)).startsWith("member.forked")) return "forked";
  try {
    const { forked, unfit, moveId } = readIdentity(file, files) ?? {};
    if (forked) return "forked";
    if (unfit !== undefined) return "damaged";
    return moveId === undefined ? undefined : "moved";
  } catch (error) {
    if (error instanceof ServerConfigError) return "damaged";
    throw error;
  }
}
