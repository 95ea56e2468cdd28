// Shell quoting, for commands that a user copies.

/** Matches a word that needs no quoting in a POSIX shell. */
const PLAIN_WORD = /^[\w./=:@%+,-]+$/;

/** Joins words into a command line. It quotes those that need it, and those that match `alsoQuote`. */
export function shellWords(words: readonly string[], { alsoQuote }: { readonly alsoQuote?: RegExp } = {}): string {
  const quote = (word: string): string => {
    if (PLAIN_WORD.test(word) && !alsoQuote?.test(word)) return word;
    return `'${word.replaceAll("'", "'\\''")}'`;
  };
  return words.map(quote).join(" ");
}
