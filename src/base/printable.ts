// Escapes text from clients, peers, servers and files for logs and terminals.

/** Characters that end a line, control a terminal, or reorder the text around them. */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}\p{Surrogate}]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * The text as one line that can't forge other lines or control a terminal: a line feed becomes `\n`, ESC becomes `\u001b`.
 * The escapes are JSON's, and backslashes are kept. So a line of JSON keeps its value, and escaping twice changes nothing.
 */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, escaped);
}

/** Like `printable`, for text whose lines and tabs are part of its layout, such as a stack trace. */
export function printableLines(text: string): string {
  return text.replace(UNPRINTABLE, (character) => ("\n\t".includes(character) ? character : escaped(character)));
}

function escaped(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
