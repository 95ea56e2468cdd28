// Escapes text from clients, peers, servers and files for logs and terminals.

/** Characters that end a line, control a terminal, or reorder the text around them. */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}\p{Surrogate}]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * The text as one line that can't forge other lines or control a terminal: a line feed becomes `\n`, ESC becomes
 * `\u001b`. The escapes are JSON's, and backslashes are kept. So a line of JSON keeps its value, and escaping twice
 * changes nothing.
 */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, escapeCharacter);
}

/** Like `printable`, for text whose lines and tabs are part of its layout, such as a stack trace. */
export function printableLines(text: string): string {
  return text.replace(UNPRINTABLE, (character) =>
    "\n\t".includes(character) ? character : escapeCharacter(character),
  );
}

/**
 * Copies plain data, such as a report, with every string and field name escaped, so that it can be laid out and
 * coloured.
 */
export function printableCopy<Value>(value: Value, escapeText = printableLines): Value {
  const copy = (part: unknown): unknown => {
    if (typeof part === "string") return escapeText(part);
    if (Array.isArray(part)) return part.map(copy);
    if (typeof part !== "object" || part === null) return part;
    const fields: [string, unknown][] = [];
    for (const [name, field] of Object.entries(part)) fields.push([escapeText(name), copy(field)]);
    return Object.fromEntries(fields);
  };
  return copy(value) as Value;
}

function escapeCharacter(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
