// The commands with --cluster, in a cluster that has lost its quorum.
import assert from "node:assert/strict";
import { test } from "node:test";
import { clientOf } from "../support/cluster/auto-cluster.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { runKeelson } from "../support/run-program.ts";

test("without a quorum, the endpoint commands show which members are down, and fail", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 2, proxied: true });
  const [up, down] = [cluster.member(0), cluster.member(1)];
  await using client = clientOf(up);
  await eventually("all members have published their URLs", async () =>
    (await client.cluster.members()).every(({ clientUrls }) => clientUrls.length > 0),
  );
  cluster.links?.partition([[0], [1]]);
  await eventually("there is no leader", async () => (await client.maintenance.status()).leader === 0n);
  const run = async (...words: readonly string[]) => {
    const env = { KEELSON_ENDPOINTS: up.clientUrl };
    const outcome = await runKeelson([...words, "--cluster", "--command-timeout=2s"], { env });
    assert.equal(outcome.status, 1, words.join(" "));
    return outcome;
  };

  const partitioned = await run("endpoint", "status", "-w", "json");
  assert.equal(JSON.parse(partitioned.stdout).length, 2);
  assert.match(partitioned.stderr, /cannot get the current member list .*may be outdated/);

  await down.kill();
  const [status, health, withPassword, defrag] = await Promise.all([
    run("endpoint", "status"),
    run("endpoint", "health"),
    run("endpoint", "health", "--user=root:secret", `--endpoints=${cluster.endpoints}`),
    run("defrag"),
  ]);
  assert.ok(status.stdout.startsWith(up.clientUrl), status.stdout);
  assert.ok(status.stderr.includes(`Failed to get the status of endpoint ${down.clientUrl}`), status.stderr);
  for (const { stderr } of [health, withPassword]) {
    assert.match(stderr, new RegExp(`${up.clientUrl} is unhealthy`));
    assert.match(stderr, new RegExp(`${down.clientUrl} is unhealthy.*refused`, "i"));
  }
  assert.match(withPassword.stderr, /checking only --endpoints/);
  assert.equal(defrag.stdout, "", "defrag needs the current member list");
});
