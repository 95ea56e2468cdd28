// The directories that were moved aside: why each was, and which of them --max-moved-aside deletes.
import path from "node:path";
import * as z from "zod";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { writeDurably } from "./durable-file.ts";
import { jsonOf, readIdentity } from "./identity-file.ts";
import type { DataLayout } from "./layout.ts";

export const NOTE_FILE = "moved-aside.json";
const NAME = /^member\.(?:(?:removed|forked)-[0-9a-f]+|damaged)(?:-\d+)?$/;
/** A copy gets this name first, so that a crash leaves no part of it under its own. */
const DELETING = "member.deleting";

const noteSchema = z.object({
  cause: z.enum(["removed", "moved", "damaged", "forked"]),
  /** Higher than that of every earlier copy, whatever the clock did. */
  number: z.int(),
});

export type CopyCause = z.infer<typeof noteSchema>["cause"];

export interface OldCopy {
  readonly directory: string;
  /** Undefined: an earlier release has left no note, so it may be damaged. */
  readonly cause: CopyCause | undefined;
}

type Layout = Pick<DataLayout, "member" | "identity">;

/** The complete copies, the newest first. */
export function oldCopies(layout: Layout, files: FileSystem): readonly (OldCopy & { readonly number: number })[] {
  const copies = directoriesBeside(layout, files).flatMap((directory) => {
    const identity = path.join(directory, path.basename(layout.identity));
    if (!files.exists(identity)) return [];
    const file = path.join(directory, NOTE_FILE);
    const note = files.exists(file) ? noteSchema.safeParse(jsonOf(files.read(file))).data : undefined;
    const { cause, number } = note ?? { cause: causeByMarks(identity, files), number: 0 };
    return { directory, cause, number, modifiedMs: files.modifiedMs(identity) };
  });
  return copies.sort((one, other) => other.number - one.number || other.modifiedMs - one.modifiedMs);
}

/** Records why `directory` is about to receive a member's files, unless a start that has crashed did. */
export function noteCopy(
  layout: Layout,
  { directory, cause }: OldCopy & { cause: CopyCause },
  files: FileSystem,
): void {
  const file = path.join(directory, NOTE_FILE);
  const number = (oldCopies(layout, files)[0]?.number ?? 0) + 1;
  if (!files.exists(file)) writeDurably(file, `${JSON.stringify({ cause, number })}\n`, files);
}

/**
 * The copies that may go if `max` are kept. `copies` has the newest first. A forked one may hold the only copy of
 * acknowledged writes, and the newest damaged one is the evidence of its fault, so those always stay.
 */
export function expiredCopies(copies: readonly OldCopy[], max: number): readonly OldCopy[] {
  const damaged = copies.find(({ cause }) => cause === "damaged");
  const perhapsDamaged = copies.find(({ cause }) => cause === "damaged" || cause === undefined);
  const unforked = copies.filter(({ cause }) => cause !== "forked");
  return unforked.slice(max).filter((copy) => copy !== damaged && copy !== perhapsDamaged);
}

/** Also deletes what a crash has left of an earlier deletion. `onDeleted` receives each directory. */
export async function deleteCopies(
  { member }: Layout,
  copies: readonly OldCopy[],
  { files, onDeleted }: { readonly files: FileSystem; readonly onDeleted: (copy: OldCopy) => void },
): Promise<void> {
  const deleting = path.join(path.dirname(member), DELETING);
  await files.removeTree(deleting);
  for (const copy of copies) {
    files.rename(copy.directory, deleting);
    files.sync(path.dirname(member));
    await files.removeTree(deleting);
    onDeleted(copy);
  }
}

/** The bytes on disk of all copies, complete or not. */
export async function movedAsideBytes(layout: Layout, files: FileSystem): Promise<number> {
  let bytes = await files.sizeOf(path.join(path.dirname(layout.member), DELETING));
  for (const directory of directoriesBeside(layout, files)) bytes += await files.sizeOf(directory);
  return bytes;
}

function directoriesBeside({ member }: Layout, files: FileSystem): readonly string[] {
  const parent = path.dirname(member);
  const names = files.exists(parent) ? files.list(parent) : [];
  return names.filter((name) => NAME.test(name)).map((name) => path.join(parent, name));
}

function causeByMarks(file: string, files: FileSystem): CopyCause | undefined {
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
