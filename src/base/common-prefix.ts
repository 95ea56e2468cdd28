// The common prefix of two strings.

/** Returns the number of UTF-16 code units with which both strings begin. */
export function commonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}
