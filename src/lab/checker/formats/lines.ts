// An iterator over the lines of a text, so that a long history is never held as a list of lines.

/** Yields the lines of a text without their "\n" or "\r\n" terminators. */
export function* linesOf(text: string): Generator<string> {
  let begin = 0;
  while (begin <= text.length) {
    const found = text.indexOf("\n", begin);
    const end = found === -1 ? text.length : found;
    yield text.slice(begin, end > begin && text[end - 1] === "\r" ? end - 1 : end);
    begin = end + 1;
  }
}
