// The trace viewer's time to open a trace, and its frame times: `node bench/viewer.ts [events...]`.
// Long traces are made of one real run, repeated with later times, terms and log entries.
import path from "node:path";
import type { Page } from "playwright-core";
import { serveSite } from "../src/cli/site/index.ts";
import { TraceFile } from "../src/course/log/index.ts";
import { simulateSeed } from "../src/lab/simulator/index.ts";
import type { TraceEvent } from "../src/lab/trace/index.ts";
import { temporaryDirectory } from "../test/support/temporary-directory.ts";
import { openBrowser } from "../test/web/browser.ts";

const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [10_000, 100_000, 1_000_000];
const FRAMES = 60;

type Shift = Record<"at" | "id" | "operation" | "term" | "index", number>;

const KINDS: Readonly<Record<string, keyof Shift>> = {
  at: "at",
  due: "at",
  id: "id",
  operation: "operation",
  term: "term",
  index: "index",
  to: "index",
  from: "index",
  commitIndex: "index",
  lastApplied: "index",
  lastIndex: "index",
  snapshotIndex: "index",
};

/** A browser script that zooms and pans the timeline, and returns the duration of each step. */
const ZOOM_AND_PAN = `(async () => {
  const canvas = document.querySelector(".timeline canvas");
  const taken = [];
  for (let frame = 0; frame < ${FRAMES}; frame++) {
    await new Promise((resolve) => requestAnimationFrame(resolve));
    const start = performance.now();
    const move = frame % 2 === 0 ? { deltaX: 40 } : { deltaY: frame < ${FRAMES / 2} ? -20 : 20 };
    canvas.dispatchEvent(new WheelEvent("wheel", { bubbles: true, cancelable: true, clientX: 600, clientY: 400, ...move }));
    // Preact draws in a microtask or a task of its own.
    await new Promise((resolve) => setTimeout(resolve));
    taken.push(performance.now() - start);
  }
  return taken.sort((one, other) => one - other);
})()`;

const events: TraceEvent[] = [];
simulateSeed("7", { trace: (event) => events.push(event) });
const directory = temporaryDirectory();
const browser = await openBrowser();
try {
  for (const count of counts) {
    const file = path.join(directory, `${count}.jsonl`);
    writeLong(file, count);
    const site = await serveSite({ page: "trace.html", files: [file] });
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    const began = performance.now();
    await page.goto(site.url);
    await page.getByRole("slider").waitFor({ timeout: 120_000 });
    const first = performance.now() - began;
    await page.locator(".failures .badge").waitFor({ timeout: 600_000 });
    const all = performance.now() - began;
    const whole = await frameTimes(page);
    await page.keyboard.press("e");
    const near = await frameTimes(page);
    console.log(
      `${count} events: first lanes after ${(first / 1000).toFixed(1)} s, all after ${(all / 1000).toFixed(1)} s; ` +
        `a frame takes ${whole} (whole run), ${near} (close up)`,
    );
    await page.close();
    await site.close();
  }
} finally {
  await browser.close();
}

/** The CPU time of the page's thread per frame, and the median wall time. */
async function frameTimes(page: Page): Promise<string> {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const computed = async (): Promise<number> => {
    const { metrics } = await session.send("Performance.getMetrics");
    return metrics.find(({ name }) => name === "TaskDuration")?.value ?? 0;
  };
  const before = await computed();
  const times = await page.evaluate<number[]>(ZOOM_AND_PAN);
  const each = ((await computed()) - before) / times.length;
  await session.detach();
  return `${(each * 1000).toFixed(1)} ms (waited ${(times[times.length >> 1] ?? 0).toFixed(0)} ms)`;
}

function writeLong(file: string, count: number): void {
  const trace = new TraceFile(file);
  const last = { at: 0, id: 0, operation: 0, term: 0, index: 0 };
  for (let written = 0; written < count; ) {
    const shift = { ...last };
    for (const event of events) {
      if (written >= count) break;
      if (event.type === "run" && written > 0) continue;
      trace.write(shifted(event, shift, last));
      written++;
    }
  }
  trace.close();
}

/** The same event, shifted to a later part of a longer run. `last` tracks the highest values used. */
function shifted(event: TraceEvent, by: Shift, last: Shift): TraceEvent {
  const change = (name: string, field: unknown): unknown => {
    if (Array.isArray(field)) return field.map((one) => change("", one));
    if (typeof field === "object" && field !== null) {
      return Object.fromEntries(Object.entries(field).map(([inner, each]) => [inner, change(inner, each)]));
    }
    const kind = KINDS[name];
    if (typeof field !== "number" || kind === undefined) return field;
    last[kind] = Math.max(last[kind], field + by[kind]);
    return field + by[kind];
  };
  return event.type === "run" ? event : (change("", event) as TraceEvent);
}
