// Authorization denies by default: a method that is missing from the permission table cannot be called.

import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { withAuthorization } from "../../../src/db/api/access/authorization.ts";
import { createApiHost } from "../../../src/db/api/index.ts";
import { bind } from "../../../src/db/api/service.ts";
import { Health } from "../../../src/protocol/etcd/proto/index.ts";
import { memberInMemory } from "../../support/memory-host.ts";

test("a method that is not in the permission table is denied, even while authentication is off", async () => {
  const [listed] = bind(Health, { check: () => ({}), watch: () => Promise.resolve() });
  assert.ok(listed !== undefined);
  await using hosted = await memberInMemory();
  const { member } = hosted;
  const callAt = async (path: string): Promise<unknown> => {
    const method = withAuthorization({ ...listed, path }, { member, host: createApiHost(systemClock) });
    assert.ok(method.kind === "unary");
    const call = { requestBytes: 0, metadata: () => undefined, onCancel: () => undefined };
    return await method.handle(create(method.input), call);
  };
  assert.deepEqual(await callAt(listed.path), {});
  await assert.rejects(callAt("/etcdserverpb.KV/Unlisted"), { code: "permission-denied" });
});
