// The static page of a violation.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRecorded, readHistory, timelinePage } from "../index.ts";

function pageOf(title: string, lines: readonly object[]): string {
  const read = readHistory(lines.map((line) => JSON.stringify(line)).join("\n"));
  assert.ok(read.kind === "history");
  const result = checkRecorded(read.history);
  assert.ok(result.verdict === "not-linearizable" && result.violations[0] !== undefined);
  return timelinePage(result.violations[0], { title });
}

test("the timeline page has a bar for each operation, from its call to its return", () => {
  const page = pageOf("stale", [
    { process: "a", f: "write", value: 1, call: 0, return: 10 },
    { process: "b", f: "read", output: 7, call: 20, return: 30 },
    { process: "c", f: "write", value: 2, call: 40 },
  ]);
  const bars = [...page.matchAll(/class="bar ([^"]*)" style="([^"]*)" title="[^"]*"[^>]*>(.*)<\/div>/g)];
  assert.deepEqual(
    bars.map((bar) => bar.slice(1)),
    [
      ["placed", "grid-row:2;grid-column:2/4", "<b>1</b> write(1)"],
      ["blocked", "grid-row:1;grid-column:4/6", "read() -&gt; 7"],
      ["other open", "grid-row:3;grid-column:6/8", "write(2) -&gt; unknown"],
    ],
  );
  assert.match(page, /<title>stale: not linearizable<\/title>/);
  assert.match(page, /<tr><td>1<\/td><td>a<\/td><td>write\(1\)<\/td><td>1<\/td><\/tr>/);
});

test("the timeline page escapes HTML in the history and loads no external resources", () => {
  const markup = '"><script>alert(1)</script>';
  const page = pageOf(markup, [
    { process: markup, f: "put", key: markup, value: markup, call: 0, return: 1 },
    { process: markup, f: "get", key: markup, output: `${markup}!`, call: 2, return: 3 },
  ]);
  assert.doesNotMatch(page, /<script|src=|href=|url\(/);
});
