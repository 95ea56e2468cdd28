// Checks the playground's layout in the windows that people use, with and without projector mode.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";

const WINDOWS = [
  [844, 390],
  [900, 700],
  [960, 700],
  [1024, 768],
  [1366, 650],
  [1920, 1080],
] as const;

/** Runs in the page. Returns the parts that overlap, are cut off, or widen the page. */
const FIND_PROBLEMS = `async () => {
  // One frame reports the new size to the page's observers, and the next one shows their layout.
  for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  const all = (selector) => [...document.querySelectorAll(selector)].filter((each) => each.checkVisibility());
  const problems = [];
  const { scrollWidth, clientWidth } = document.documentElement;
  if (scrollWidth > clientWidth) problems.push("the page is " + scrollWidth + " px wide");
  const parts = all(
    ".top-bar :is(a, button, input), h1, .verdict, .heads .number, .member-button, .cell .entry, .slivers, .remark," +
      ".store, g.chip rect, .clients, .acting :is(button, input), .middle > .panel, .controls > *, .strip",
  ).map((each) => ({ name: each.getAttribute("class") + " " + each.textContent.slice(0, 20), box: each.getBoundingClientRect() }));
  for (const [index, { name, box }] of parts.entries()) {
    for (const other of parts.slice(index + 1)) {
      const width = Math.min(box.right, other.box.right) - Math.max(box.left, other.box.left);
      const height = Math.min(box.bottom, other.box.bottom) - Math.max(box.top, other.box.top);
      if (width > 2 && height > 2) problems.push(name + " overlaps " + other.name);
    }
  }
  for (const each of all(".cell .entry, .member, .remark")) {
    if (each.textContent.length < 100 && each.scrollWidth > each.clientWidth + 1) problems.push(each.textContent + " is cut off");
  }
  return problems;
}`;

/** Asserts in each window that everything fits, and that the members' rows show each of `texts`. */
export async function assertFitsEveryWindow(page: Page, texts: readonly string[]): Promise<void> {
  for (const mode of ["normal", "projector"]) {
    for (const [width, height] of WINDOWS) {
      await page.setViewportSize({ width, height });
      const problems = await page.evaluate<string[]>(`(${FIND_PROBLEMS})()`);
      const shown = await page.evaluate<string>("document.querySelector('.rows').innerText");
      const missing = texts.filter((text) => !shown.includes(text)).map((text) => `${text} is not shown`);
      assert.deepEqual([...problems, ...missing], [], `${page.url().slice(-60)} in ${width}x${height}, ${mode} mode`);
    }
    await page.keyboard.press("p");
  }
}
