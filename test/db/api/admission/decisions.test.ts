// The decisions of admission control are part of the protocol, so decisions.txt records all of them. After a deliberate
// change, run `npm run golden` and review the diff.
import path from "node:path";
import { test } from "node:test";
import { DisconnectError, NotCapableError } from "../../../../src/db/api/rejection.ts";
import { assertGolden } from "../../../support/golden.ts";
import { type Cell, newCalls, openStreams, STATES } from "./combinations.ts";
import type { StubState } from "./stub-member.ts";

test("admission control makes the recorded decision for every state, client and method", async () => {
  const sections: string[] = [];
  for (const [name, state] of Object.entries<StubState>(STATES)) {
    sections.push(section(`${name}: new calls`, await newCalls(state)));
    const isStartupState = state.isStarting || state.isStale || state.leader === "none yet";
    if (!isStartupState) sections.push(section(`${name}: open streams`, await openStreams(state)));
  }
  for (const name of ["learner", "disk hung"] as const)
    sections.push(section(`${name}: calls without a token`, await newCalls({ ...STATES[name], deniesCallers: true })));
  assertGolden(path.join(import.meta.dirname, "decisions.txt"), sections.join("\n"));
});

/** Lists the outcomes once for each group of clients that are treated alike. */
function section(title: string, cells: readonly Cell[]): string {
  const byCaller = Map.groupBy(
    cells,
    ({ client, requiresLeader }) => client.name + (requiresLeader ? "+hasleader" : ""),
  );
  const groups = Map.groupBy(byCaller, ([, ownCells]) => outcomeLines(ownCells));
  const blocks = Array.from(groups, ([lines, callers]) => {
    const names = groups.size === 1 ? "all clients" : callers.map(([name]) => name).join(" ");
    return `${names}\n${lines}\n`;
  });
  return `# ${title}\n${blocks.join("")}`;
}

/** One line for each outcome. The most common outcome is last, and `*` stands for its methods. */
function outcomeLines(cells: readonly Cell[]): string {
  const groups = [...Map.groupBy(cells, describeOutcome)].sort(([, left], [, right]) => left.length - right.length);
  const lines = groups.map(([outcome, group], index) => {
    const methods = index === groups.length - 1 ? "*" : group.map(({ label }) => label).join(" ");
    return `  ${methods} -> ${outcome}`;
  });
  return lines.join("\n");
}

function describeOutcome({ error, afterMs }: Cell): string {
  if (afterMs === undefined) return "wait until the deadline";
  const delay = afterMs === 0 ? "" : `after ${afterMs} ms, `;
  if (error === undefined) return `${delay}serve`;
  const status = `${delay}${error.code} "${error.message}"`;
  if (error instanceof DisconnectError) return `${status}, disconnect`;
  return error instanceof NotCapableError ? `${status}, reason in a trailer` : status;
}
