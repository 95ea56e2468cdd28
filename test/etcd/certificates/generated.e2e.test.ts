// Checks that etcd and Keelson accept the same client, server and peer certificates from generated PKIs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithout } from "../../support/system-programs.ts";
import { seedsFrom } from "../differential/campaign.ts";
import { runCampaign } from "./campaign.ts";

const SEED = Number(process.env["KEELSON_SEED"] ?? 1);
const PKIS = 8;

const skip = skipWithout("etcd", "etcdctl");

test(`etcd and Keelson accept the same certificates, except for documented differences (seeds from ${SEED})`, {
  skip,
}, async (t) => {
  const { counts, failures, summary } = await runCampaign({ seeds: seedsFrom(SEED, PKIS) });
  t.diagnostic(summary);
  assert.deepEqual(failures, []);
  for (const kind of ["both admit", "both refuse"]) assert.ok((counts.get(kind) ?? 0) > PKIS, `${kind}: ${summary}`);
});
