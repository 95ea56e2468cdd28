// Two uses of the client that the first release allowed. The compiler checks their types, and the tests their values.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, CompactedError, IndeterminateError, RestoredError, Watch } from "../../../src/client/index.ts";
import { serveMember } from "../../support/memory-host.ts";

test("error.name narrows a union type that includes CompactedError", () => {
  const resumeAt = (error: CompactedError | IndeterminateError): number =>
    error.name === "IndeterminateError" ? 0 : error.compactRevision;
  const errors = [
    new IndeterminateError("unavailable", "lost"),
    new CompactedError(7),
    new RestoredError({ revision: 2n, seen: 9n }),
  ];
  assert.deepEqual(errors.map(resumeAt), [0, 7, 3]);
});

test("a duplex stream reports its endpoint exactly as it was configured", async () => {
  await using served = await serveMember();
  const given = `http://${served.address}`;
  await using client = new Client({ endpoints: [given] });
  const { stream, endpoint } = await client.connection.duplex(Watch.method.watch, { requireLeader: false });
  stream.destroy();
  assert.equal(endpoint.text, given);
});
