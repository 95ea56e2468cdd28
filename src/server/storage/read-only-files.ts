// Opens a member's files without changing them: for backups of a stopped member, and for a member whose disk is full.
import { existsSync } from "node:fs";
import { EngineDirectory, NodeDisk } from "../../db/adapters/index.ts";
import { isOnlyVoter, nodeIdOf, Replica, withAllCommitted } from "../../db/replica/index.ts";
import { CorruptionError, type Recovered, Wal } from "../../db/wal/index.ts";
import type { DataLayout, MemberIdentity } from "../bootstrap/index.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { replicaOptions } from "./data-files.ts";

interface Log {
  readonly wal: Wal;
  readonly recovered: Recovered;
}

/** Makes no repairs. Throws what Wal.open throws, except for damage. */
export function readLog({ wal: directory }: DataLayout, identity: MemberIdentity): Log | { readonly error: string } {
  if (!existsSync(directory)) return { error: `${directory} does not exist` };
  try {
    const { wal, recovered } = Wal.open(new NodeDisk(directory), { identity, nonce: 0 });
    return recovered.created ? { error: `${directory} holds no log` } : { wal, recovered };
  } catch (error) {
    if (error instanceof CorruptionError) return { error: error.message };
    throw error;
  }
}

export function readStores({ store }: DataLayout, identity: MemberIdentity): EngineDirectory {
  return new EngineDirectory(store, { identity, isReadOnly: true, onFailure: () => undefined });
}

/**
 * The replica with its log applied: the entries known to be committed, or all of them if this member has the only vote, or if `isWhole`. It
 * must receive no events.
 */
export function openReadOnly(
  config: ServerConfig,
  identity: MemberIdentity,
  { wal, recovered, engines, isWhole = false }: Log & { readonly engines: EngineDirectory; readonly isWhole?: boolean },
): { readonly replica: Replica; readonly isAlone: boolean } {
  const { memberId, firstMembers } = identity;
  const isAlone = isOnlyVoter(nodeIdOf(memberId), { recovered, firstMembers });
  const past = { wal, recovered: isAlone || isWhole ? withAllCommitted(recovered) : recovered, firstMembers, engines };
  const replica = new Replica(replicaOptions(config, memberId), past, 0);
  while (replica.appliedIndex < replica.commitIndex) {
    replica.takeEffects(0);
    replica.flush(0); // ends what is applied in portions
  }
  return { replica, isAlone };
}
