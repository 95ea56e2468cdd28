// A member without compaction under pressure keeps its own work from filling the disk.
import { test } from "node:test";
import { withoutNamespaces as skip } from "../../support/namespaces.ts";
import { onVolume } from "./on-volume.ts";

const start = (flags: readonly string[]): string => `
  await using cluster = await Cluster.start({ product: "keelson", flags: ${JSON.stringify(flags)} });
  await using client = new Client({ endpoints: [cluster.endpoints], dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });`;

test("a compaction of scattered rows finishes on a disk that another program has just nearly filled", { skip }, () => {
  onVolume(
    400,
    `${start([])}
    const putAll = (keys) => Promise.all(keys.map((key) => client.put(key, Buffer.alloc(3000))));
    const keys = Array.from({ length: 3000 }, (_, at) => "key" + at);
    await putAll(keys);
    await putAll(keys.filter((_, at) => at % 2 === 0));
    const flags = ["--endpoints=" + cluster.endpoints, "--dial-timeout=60s", "--command-timeout=60s"];
    const defragment = async () => assert.equal((await runKeelson(["defrag", ...flags])).status, 0);
    await defragment(); // waits until the store is on disk
    const { header } = await client.put("last", "");
    leave(5 * MIB);
    await client.compact(header.revision, { physical: true });
    free();
    await defragment();`,
  );
});

test("the Raft log stays within a volume that is smaller than its size limit", { skip }, () => {
  onVolume(
    128,
    `${start(["--max-log-bytes=200000000"])}
    for (let count = 1; count <= 150; count++) {
      const { header } = await client.put("key", Buffer.alloc(MIB));
      if (count % 5 === 0) await client.compact(header.revision, { physical: true });
    }`,
  );
});

test("a clean shutdown finishes a compaction that needs several measurements of the disk", { skip }, () => {
  onVolume(
    128,
    `${start([])}
    const { globSync } = await import("node:fs");
    const { DatabaseSync } = await import("node:sqlite");
    await Promise.all(Array.from({ length: 3000 }, () => client.put("key", Buffer.alloc(500))));
    const { header } = await client.put("key", "");
    leave(16 * MIB);
    await client.compact(header.revision);
    await cluster.members[0].stop();
    const file = new DatabaseSync(globSync(dir + "/**/*.sqlite")[0]);
    const { pages } = file.prepare("SELECT page_count - freelist_count AS pages FROM pragma_page_count, pragma_freelist_count").get();
    assert.ok(pages < 20, pages + " pages are in use");`,
  );
});
