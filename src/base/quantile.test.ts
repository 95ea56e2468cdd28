import assert from "node:assert/strict";
import { test } from "node:test";
import { histogramQuantile, median, quantile } from "./quantile.ts";

const SHARES = [0, 0.05, 0.3, 0.4, 0.5, 0.99, 1];

test("quantile uses the nearest-rank method and sorts numerically", () => {
  const quantiles = SHARES.map((share) => quantile([50, 9, 100, 20, 35], share));
  assert.deepEqual(quantiles, [9, 9, 20, 20, 35, 100, 100]);
});

test("histogramQuantile agrees with quantile on the same values", () => {
  const counts = [0, 3, 0, 1, 6, 0];
  const values = counts.flatMap((count, value) => Array(count).fill(value));
  for (const share of SHARES) assert.equal(histogramQuantile([...counts.entries()], share), quantile(values, share));
});

test("the median of an even count is the mean of the two middle values", () => {
  assert.equal(median([10, 1, 2]), 2);
  assert.equal(median([10, 1, 2, 3]), 2.5);
});

test("quantile, median and histogramQuantile return undefined for empty input", () => {
  assert.equal(quantile([], 0.5), undefined);
  assert.equal(median([]), undefined);
  assert.equal(histogramQuantile([[1, 0]], 0), undefined);
});
