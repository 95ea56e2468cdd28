// keelson get, put, del, txn, lease, member, ... print what etcdctl prints, byte for byte: on the same member of etcd, and on our own.
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { skipWithout } from "../support/system-programs.ts";
import { Site } from "./lone-member.ts";
import { type Entry, type Program, transcript } from "./transcript.ts";

const KEELSON = path.resolve(import.meta.dirname, "../../bin/keelson");

describe("the database commands print what etcdctl prints", { skip: skipWithout("etcd", "etcdctl") }, () => {
  let site: Site;
  let expected: readonly Entry[];

  before(async () => {
    site = await Site.choose();
    const etcdctl = program("etcdctl", { ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: site.endpoint });
    expected = await site.withMember("etcd", () => transcript(etcdctl, site));
  });

  after(() => site?.remove());

  for (const product of ["etcd", "keelson"] as const) {
    test(`against ${product}`, async () => {
      const keelson = program(KEELSON, { KEELSON_ENDPOINTS: site.endpoint });
      const found = await site.withMember(product, () => transcript(keelson, site));
      for (const [index, entry] of found.entries()) assert.deepEqual(entry, expected[index], `line ${index + 1}`);
      assert.equal(found.length, expected.length);
      assert.ok(expected.some(({ failed }) => failed) && expected.some(({ stdout }) => stdout.includes("SUCCESS")));
    });
  }
});

function program(command: string, environment: Readonly<Record<string, string>>): Program {
  return { command, environment };
}
