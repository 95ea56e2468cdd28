// No load stops a member: every RPC and HTTP route, with 1,000 callers, under a memory limit that the kernel enforces.
//
// The rows are in table.ts. Each reports the member's peak anonymous memory. To run one row:
//
//     node --test --test-name-pattern='^256 MiB: KV.Txn, read-only$' test/server/memory/every-call-256.e2e.test.ts
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";
import { GATEWAY_PATHS } from "../../../src/db/api/gateway/gateway-paths.ts";
import { METHODS } from "../../../src/db/api/index.ts";
import { buildSiteIfStale } from "../../../src/platform/package/site/index.ts";
import { ENDPOINT_PATHS } from "../../../src/server/http/endpoints.ts";
import { UI_DATA_PATHS } from "../../../src/server/ui/serve-ui.ts";
import { skipWithoutCgroups } from "../../deploy/cgroup.ts";
import { ROOT } from "../../support/repository.ts";
import { LimitedMember } from "./limited-member.ts";
import { MIB, runRow } from "./run-row.ts";
import { ROWS } from "./table.ts";

const REUSED_SHARE_MAX = 0.6;
const skip = skipWithoutCgroups();

/** The member that the previous row left for the next. */
let current: LimitedMember | undefined;

/** Declares a test for each row. Each limit has its own file, because the runner limits the time of a file. */
export function checkEveryCall(limitMib: number): void {
  // Users run the bundle. A member that runs from the sources needs 35 MiB more, to strip their types.
  before(() => void execFileSync("npm", ["run", "-s", "setup"], { cwd: ROOT }));
  after(discardMember);

  test("the table has a row for every RPC and HTTP route", () => {
    const covered = new Set(ROWS.map((row) => (row.transport === "GET" ? row.name.slice("GET ".length) : row.path)));
    const served = [
      ...METHODS.map((method) => method.path),
      ...GATEWAY_PATHS.keys(),
      ...ENDPOINT_PATHS,
      ...UI_DATA_PATHS,
    ];
    assert.deepEqual(
      served.filter((route) => !covered.has(route)),
      [],
    );
    assert.equal(new Set(ROWS.map(({ name }) => name)).size, ROWS.length, "two rows have the same name");
  });

  for (const row of ROWS) {
    test(`${limitMib} MiB: ${row.name}`, { skip }, async (t) => {
      if (row.name.startsWith("GET /ui")) await buildSiteIfStale();
      let isReusable = false;
      try {
        const { wasOverloaded } = await runRow(t, await memberWith(limitMib * MIB), row);
        // An overloaded member still has requests of the closed connections, and may reject the next row's fixtures.
        isReusable = row.destructive !== true && !wasOverloaded;
      } finally {
        if (!isReusable) await discardMember();
      }
    });
  }
}

async function memberWith(limitBytes: number): Promise<LimitedMember> {
  // The allocator keeps much of the memory that earlier rows have used, and they are not meant to add up.
  if (current !== undefined && current.peak.reset() > REUSED_SHARE_MAX * limitBytes) await discardMember();
  current ??= await LimitedMember.start(limitBytes);
  return current;
}

async function discardMember(): Promise<void> {
  const member = current;
  current = undefined;
  await member?.[Symbol.asyncDispose]();
}
