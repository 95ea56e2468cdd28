// Sorted times answer "how many?" without a look at each: a run has a million messages, and every frame asks for thousands of counts.

/** How many of the times are before `ms`. */
export function countBefore(times: Float64Array, ms: number): number {
  let [low, high] = [0, times.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((times[middle] ?? 0) < ms) low = middle + 1;
    else high = middle;
  }
  return low;
}
