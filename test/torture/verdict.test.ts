// Tests that the torture test's checker detects each kind of violation when it is injected into a valid history.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyValueInput, KeyValueOutput } from "../../src/lab/checker/index.ts";
import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import type { RecordedOperation } from "./clients.ts";
import { type Evidence, laggingWatcherViolations, violations } from "./verdict.ts";

const key = "key/1";

function operation(
  input: KeyValueInput,
  [invokedAt, at]: readonly [number, number],
  answer?: { readonly output?: KeyValueOutput; readonly revision: number },
): RecordedOperation {
  const returned = answer && { at, output: answer.output, revision: answer.revision };
  return { process: "client", input, invokedAt, returned };
}

const put = (revision: number, value: string): SeenEvent => ({ revision, type: "put", key, value });

/**
 * A valid history: an acknowledged put, two puts with unknown outcomes (one applied), a compare-and-set and two reads.
 */
function evidence(): Evidence {
  const first = operation({ kind: "put", key, value: "v1" }, [0, 1], { revision: 2 });
  const unknown = operation({ kind: "put", key, value: "v2" }, [2, 9]);
  const never = operation({ kind: "put", key, value: "v9" }, [2, 9]);
  const swap = operation({ kind: "cas", key, from: "v2", to: "v3" }, [4, 5], { output: true, revision: 4 });
  const reads = [
    operation({ kind: "get", key }, [3, 4], { output: "v2", revision: 3 }),
    operation({ kind: "get", key }, [6, 7], { output: "v3", revision: 4 }),
  ];
  const log = [put(2, "v1"), put(3, "v2"), put(4, "v3")];
  return {
    history: [first, unknown, never, swap, ...reads],
    marks: new Map([
      [first, "v1"],
      [unknown, "v2"],
      [never, "v9"],
      [swap, "v3"],
    ]),
    watchers: [log, [...log]],
    stores: [new Map([[key, "v3"]])],
  };
}

test("the torture checker accepts a valid history", () => {
  assert.deepEqual(violations(evidence()), []);
});

test("the torture checker reports an acknowledged write that is missing from the history", () => {
  const { marks, ...rest } = evidence();
  const lost = operation({ kind: "put", key: "key/2", value: "v7" }, [0, 1], { revision: 5 });
  const found = violations({ ...rest, marks: new Map([...marks, [lost, "v7"]]) });
  assert.match(found.join("\n"), /lost: put v7 by client was acknowledged at revision 5 \(in the history: none\)/);
});

test("the torture checker reports a write that was applied twice", () => {
  const log = [put(2, "v1"), put(3, "v2"), put(4, "v3"), put(5, "v3")];
  assert.match(violations({ ...evidence(), watchers: [log] }).join("\n"), /v3 was written at revisions 4, 5/);
});

test("the torture checker reports a missing or duplicate watch event", () => {
  const [log = []] = evidence().watchers;
  assert.match(violations({ ...evidence(), watchers: [log, log.toSpliced(1, 1)] }).join("\n"), /watcher 1: event 1/);
  const twice = [...log, put(4, "v3")];
  assert.match(violations({ ...evidence(), watchers: [log, twice] }).join("\n"), /revision 4/);
});

test("the torture checker reports a member whose final store does not match the history", () => {
  const stores = [new Map([[key, "v2"]])];
  assert.match(violations({ ...evidence(), stores }).join("\n"), /member 0: key\/1 is v2, should be v3/);
});

test("the torture checker reports a stale read as not linearizable", () => {
  const { history, ...rest } = evidence();
  const stale = operation({ kind: "get", key }, [8, 9], { output: "v1", revision: 2 });
  assert.match(violations({ ...rest, history: [...history, stale] }).join("\n"), /not linearizable/);
  const wrong = operation({ kind: "get", key }, [8, 9], { output: "v1", revision: 4 });
  assert.match(violations({ ...rest, history: [...history, wrong] }).join("\n"), /not linearizable/);
});

test("laggingWatcherViolations allows a watcher to miss only revisions that were reported as compacted", () => {
  const log = [put(2, "v1"), put(3, "v2"), put(4, "v3"), put(5, "v4")];
  const lagging = { events: [put(2, "v1"), put(5, "v4")], gaps: [{ from: 3, to: 4 }] };
  assert.deepEqual(laggingWatcherViolations(lagging, log, 4), []);
  assert.match(laggingWatcherViolations({ ...lagging, gaps: [] }, log, 4).join(), /event 1 should be 3 put/);
  assert.match(
    laggingWatcherViolations({ ...lagging, gaps: [{ from: 3, to: 3 }] }, log, 4).join(),
    /event 1 should be 4 put/,
  );
  assert.match(laggingWatcherViolations(lagging, log, 3).join(), /compacted at 4 \(highest compaction: 3\)/);
  const needless = { events: log, gaps: [{ from: 6, to: 4 }] };
  assert.match(laggingWatcherViolations(needless, log, 4).join(), /from revision 6 was cancelled as compacted at 4/);
  assert.match(
    laggingWatcherViolations({ ...lagging, events: [...lagging.events, put(5, "v4")] }, log, 4).join(),
    /event 2/,
  );
});
