// Records export.jsonl with a release's own `keelson export`.
import { writeFileSync } from "node:fs";
import path from "node:path";
import { Cluster } from "../support/cluster/cluster.ts";
import { keelson, listKeyBytes } from "./stored.ts";
import { importFrom } from "./surface.ts";

const EVERY_BYTE = Uint8Array.from({ length: 256 }, (_, byte) => byte);

/** Covers every encoding in the file format, and exceeds both limits of an import batch: 128 keys and 1 MiB. */
const KEY_VALUES: readonly (readonly [key: string | Uint8Array, value: string | Uint8Array])[] = [
  ["empty", ""],
  ["json", '{"perMinute":60}'],
  ["unicode/ü/😀", "\ufeffstarts with a byte order mark, 日本語\u2028"],
  ["control/\0\n", "\0\b\t\r\n\u001b\u007f\u009b\\b"],
  ["binary", EVERY_BYTE],
  [EVERY_BYTE, "the key is binary"],
  [Uint8Array.of(0xff), Uint8Array.of(0xed, 0xa0, 0x80)],
  ["large", "x".repeat(1_100_000)],
  ...Array.from({ length: 300 }, (_, number) => [`many/${number}`, `value ${number}`] as const),
];

/** Writes export.jsonl into the directory. Returns the keys that an import of the file must create. */
export async function recordExport(place: Parameters<typeof keelson>[1]): Promise<readonly string[]> {
  const { checkout, directory } = place;
  await using cluster = await Cluster.start({ product: "keelson", checkout });
  const { clientUrl } = cluster.member(0);
  const { Client } = await importFrom<typeof import("../../src/client/index.ts")>(checkout, "client/index.ts");
  await using client = new Client({ endpoints: [clientUrl] });
  for (const [key, value] of KEY_VALUES) await client.put(key, value);
  const exported = await listKeyBytes(client);
  await client.put("leased", "an export skips this key", { ttlSeconds: 3600 });
  writeFileSync(path.join(directory, "export.jsonl"), keelson(["export", `--endpoints=${clientUrl}`], place));
  return exported;
}
