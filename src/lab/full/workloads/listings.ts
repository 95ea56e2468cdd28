// Lists a prefix while changing it between pages. The listing must be a snapshot from before its first key arrived.
import { type KeyValue, op, RpcError } from "../../../client/index.ts";
import { PRIVATE_PREFIX } from "../users.ts";
import type { Actor } from "./actor.ts";
import { noteKeys } from "./answers.ts";

/** Key suffixes that test page boundaries: the next page may start with the previous key plus any byte. */
const KEY_SUFFIXES = ["", "\0", "\0\0", "/", "0", "~"];

export async function listOnce(actor: Actor): Promise<void> {
  const { stage, app } = actor;
  if (stage.phase !== "faults") return;
  await stage.tryCall(fillAndList(actor, `${PRIVATE_PREFIX}list/${app.name}/${stage.run.nowMs.toFixed(3)}/`));
}

async function fillAndList(actor: Actor, prefix: string): Promise<void> {
  const { stage, name: reader, app, client, random } = actor;
  const { evidence, counts } = stage;
  const { first } = app.pageSizes;
  const count = random.pick([0, first, first + 1, first + random.integer({ from: 2, to: 12 })]);
  const names = Array.from({ length: count }, (_, at) => KEY_SUFFIXES.map((suffix) => `${at || ""}${suffix}`)).flat();
  const keys = [...new Set(random.shuffle(names.slice(0, 2 * count)).slice(0, count))].map((name) => prefix + name);
  const neighbors = [prefix.slice(0, -1), `${prefix.slice(0, -1)}0`];
  const filled = await client.txn({ do: [...keys, ...neighbors].map((key) => op.put(key, "listed")) }).commit();
  const notBefore = Math.max(filled.header.revision, evidence.latestKnownRevision);
  let notAfter: number | undefined;
  const kvs: KeyValue[] = [];
  try {
    for await (const kv of client.list(prefix)) {
      kvs.push(kv);
      if (kvs.length === 1 || random.chance(0.1)) {
        const revision = await modifyKeys(actor, { prefix, keys });
        notAfter ??= revision - 1;
      }
    }
  } catch (error) {
    const isCompacted = error instanceof RpcError && error.code === "out-of-range";
    if (!isCompacted || evidence.compactedAtMost <= notBefore) throw error;
    counts["lists ended by a compaction"]++;
    return;
  }
  noteKeys(stage, { reader, query: { key: prefix, prefix: true }, revision: undefined, notBefore, notAfter }, kvs);
  if (kvs.length > first) counts["lists of several pages"]++;
  await client.delete(neighbors[0] ?? prefix, { rangeEnd: `${neighbors[1]}\0` });
}

/** Changes the last page, and deletes a key of any page. Resolves with the revision. */
async function modifyKeys(
  { stage, client, random }: Actor,
  { prefix, keys }: { readonly prefix: string; readonly keys: readonly string[] },
): Promise<number> {
  const operations = [op.put(`${prefix}~~`, "later"), op.delete(random.pick(keys))];
  const { header } = await client.txn({ do: operations }).commit();
  if (random.chance(0.3)) await stage.run.sleep(random.integer({ from: 1, to: 300 })); // time for a compaction
  return header.revision;
}
