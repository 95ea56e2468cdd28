// The access matrix: every RPC and HTTP route, by every transport, as every kind of caller, at a member in every state.
// No response may contain a marked secret, no call may be accepted without its credentials, and the cluster must not
// change.
//
// Root then makes the same calls. It must see the secrets and cause the changes, which proves that the requests and the
// checks work.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { GATEWAY_PATHS } from "../../../src/db/api/gateway/gateway-paths.ts";
import { eventually } from "../../support/eventually.ts";
import { skipInShortRun } from "../../support/short-run.ts";
import { grpcPath } from "./access-matrix/admin.ts";
import { ROOT_BY_CERTIFICATE, rootByToken } from "./access-matrix/callers.ts";
import { type Call, callsOf, ROUTES, routeExpectation, TRANSPORTS } from "./access-matrix/calls.ts";
import { Connections } from "./access-matrix/connections.ts";
import { GuardedCluster, portsOf } from "./access-matrix/guarded-cluster.ts";
import { type Result, runMatrix, sendAll, summary } from "./access-matrix/matrix.ts";
import { isPermitted } from "./access-matrix/oracle.ts";
import { RPCS, rpcRequests } from "./access-matrix/requests.ts";
import { Secrets } from "./access-matrix/secrets.ts";
import { isAnswered, send } from "./access-matrix/send.ts";
import { learner, STATES } from "./access-matrix/states.ts";

test("the access matrix covers every RPC and every HTTP route", () => {
  const requests = rpcRequests({ electionLeader: undefined, follower: 1n, third: 2n, unusedPeerUrls: ["", ""] });
  const covered = new Set(requests.map(({ method }) => grpcPath(method)));
  const missing = [...RPCS.map(grpcPath), ...GATEWAY_PATHS.values()].filter((path) => !covered.has(path));
  assert.deepEqual(missing, [], "add a request to access-matrix/requests.ts");
  const unknown = ROUTES.filter((path) => routeExpectation(path) === undefined);
  assert.deepEqual(unknown, [], "add the route to access-matrix/calls.ts");
});

test("the leak detector finds a secret in every encoding and at every alignment", () => {
  const secrets = new Secrets();
  const key = Buffer.from(Array.from({ length: 32 }, (_, at) => 255 - 7 * at));
  secrets.add({ kind: "token key" }, key);
  for (const encoding of ["latin1", "hex", "base64", "base64url"] as const)
    for (const before of ["", "a", "ab"]) {
      const around = (bytes: Buffer) =>
        Buffer.concat([Buffer.from(before), bytes, Buffer.from("z")]).toString(encoding);
      assert.deepEqual(secrets.foundIn(around(key)), [{ kind: "token key" }]);
      assert.deepEqual(secrets.foundIn(around(key.subarray(0, 16))), []);
    }
});

// A short run covers one state, which serves both kinds of token.
const states = skipInShortRun ? STATES.filter(({ name }) => name === "restored") : STATES;
assert.notEqual(states.length, 0);

describe("unauthorized callers can neither read secrets nor change the cluster", { concurrency: 2 }, () => {
  let total = 0;
  for (const state of STATES) {
    const { name, enter, tokenKinds } = state;
    const skip = states.includes(state) ? false : skipInShortRun;
    for (const tokenKind of tokenKinds)
      test(`access control holds on a member that is ${name}, with ${tokenKind} tokens`, { skip }, async (t) => {
        await using cluster = await GuardedCluster.create(tokenKind);
        const { results, faults } = await runMatrix(cluster, await enter(cluster));
        total += results.length;
        t.diagnostic(counts(results));
        assert.ok(faults.length === 0, faults.join("\n"));
        assert.ok(
          results.some(({ answer }) => answer.outcome === "refused"),
          "the calls have reached the member",
        );
      });
  }
  after(() => {
    const sizes = `${RPCS.length} RPCs, ${ROUTES.length} routes, ${TRANSPORTS.length} transports`;
    console.log(`${total} calls: ${sizes}, ${states.length} of ${STATES.length} states`);
  });
});

for (const tokenKind of ["simple", "jwt"] as const)
  test(`root sees the secrets and changes the cluster with the same calls, with ${tokenKind} tokens`, async (t) => {
    await using cluster = await GuardedCluster.create(tokenKind);
    await learner(cluster);
    const [member, , third] = cluster.members;
    const calls = callsOf(await cluster.targets());
    using byToken = new Connections(await rootByToken(cluster), portsOf(member));
    using byCertificate = new Connections(ROOT_BY_CERTIFICATE, portsOf(member));

    await t.test(
      "root's reads return the marked data over every transport, but never a signing key or password",
      async () => {
        for (const connections of [byToken, byCertificate]) {
          const reads = calls.filter((call) => !call.expectation.changes && isPermitted(connections.caller, call));
          const results = await Promise.all(await sendAll(reads, connections, cluster.secrets));
          assert.deepEqual(summary(results, { member, prove: async () => {} }), []);
          for (const result of results) if (isAnswered(result.call)) assertServed(result);
          t.diagnostic(`${connections.caller.name}: ${counts(results)}`);
        }
      },
    );

    const change = async (call: Call, connections: Connections): Promise<void> => {
      const before = await cluster.admin.clusterState();
      const answer = await send(call, connections, cluster.secrets).answer;
      if (isAnswered(call)) assertServed({ caller: connections.caller, call, answer });
      const hasChanged = async () => !isDeepStrictEqual(await cluster.admin.clusterState(), before);
      await eventually(`${call.name} by ${call.transport.name} has changed the cluster`, hasChanged);
    };
    const changes = calls.filter(({ expectation }) => expectation.changes);
    await t.test("root's put changes the cluster over every transport", async () => {
      for (const call of changes) if (call.name === "KV/Put") await change(call, byToken);
    });
    await t.test("the access matrix detects the effect of each of root's writes", async () => {
      // Use the certificate, because one of these calls rotates the token key.
      for (const call of changes.filter(({ transport }) => transport.name === "gRPC")) {
        if (call.name === "Cluster/MemberRemove") await third.kill(); // otherwise the harness reports its exit
        await change(call, byCertificate);
      }
    });
  });

function assertServed({ call, answer }: Result): void {
  const { fails, shows = [] } = call.expectation;
  const context = `${call.name} by ${call.transport.name}: ${answer.text.slice(0, 300)}`;
  // The files of the page exist only after `npm run site`.
  if (call.path !== "/ui/") assert.equal(answer.outcome, fails ? "refused" : "accepted", context);
  const hidden = shows.filter((kind) => !answer.secrets.some((secret) => secret.kind === kind));
  assert.deepEqual(hidden, [], context);
}

function counts(results: readonly Result[]): string {
  const outcomes = Map.groupBy(results, ({ answer }) => answer.outcome);
  return `${results.length} calls: ${[...outcomes].map(([outcome, { length }]) => `${length} ${outcome}`).join(", ")}`;
}
