// Tests the progress line of `keelson simulate` at every terminal width, and without a terminal.
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { CampaignProgress } from "../../../lab/campaign/index.ts";
import { StatusLines } from "../../../platform/terminal/index.ts";
import { formatElapsed, formatProgress } from "./progress.ts";

const HALF_WAY: CampaignProgress = {
  runs: 500,
  total: 1000,
  failing: 2,
  virtualMs: 10_000_000,
  elapsedMs: 100_000,
  limitMs: undefined,
};

/** Returns the display's output after `ms` milliseconds. */
function written(progress: CampaignProgress, { ms, columns }: { ms: number; columns?: number }): string {
  mock.timers.enable({ apis: ["setInterval"] });
  let text = "";
  const stream = { isTTY: columns !== undefined, columns, write: (more: string) => (text += more) };
  const display = new StatusLines(stream);
  display.showPeriodically(() => [formatProgress(progress, display.width)]);
  mock.timers.tick(ms);
  display.close();
  mock.timers.reset();
  return text;
}

test("the progress bar fits the terminal width and is cleared at the end", () => {
  const wide = written(HALF_WAY, { ms: 200, columns: 120 });
  assert.equal(
    wide,
    `\r\u001b[K[${"#".repeat(12)}${".".repeat(12)}]  500/1000 runs  5.0/s  100x real time  2 failing  1:40, 1:40 left\r\u001b[K`,
  );
  for (let columns = 1; columns < 130; columns++) {
    const line = written(HALF_WAY, { ms: 200, columns }).split("\r\u001b[K")[1] ?? "";
    assert.ok(line.length < columns || columns === 1, `${columns} columns: ${line}`);
  }
});

test("without a terminal, progress is printed periodically as plain lines", () => {
  const untilTime = { ...HALF_WAY, total: undefined, limitMs: 400_000 };
  assert.equal(
    written(untilTime, { ms: 20_000 }),
    "500 runs  5.0/s  100x real time  2 failing  1:40, 5:00 left\n".repeat(2),
  );
});

test("formatElapsed formats durations as m:ss or h:mm:ss", () => {
  assert.deepEqual([0, 59_400, 60_000, 3_599_999, 3_725_000].map(formatElapsed), [
    "0:00",
    "0:59",
    "1:00",
    "1:00:00",
    "1:02:05",
  ]);
});
