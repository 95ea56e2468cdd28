// Text with inline markup. The terminal prints it as plain text, and web pages render code and bold parts.

/** A sentence. `code` marks keys, values and commands from the trace; `strong` marks its main point. */
export type Phrase = readonly PhrasePart[];

export type PhrasePart = string | { readonly code: string } | { readonly strong: string };

/** The phrase as plain text. */
export function plainText(phrase: Phrase): string {
  return phrase.map(partText).join("");
}

/** A phrase from a template: say`${code("k0=1")} commits`. */
export function say(
  texts: TemplateStringsArray,
  ...values: readonly (string | number | { readonly code: string } | { readonly strong: string } | Phrase)[]
): Phrase {
  const parts = texts.flatMap((text, index) => {
    const value = values[index];
    if (value === undefined) return [text];
    return [text, ...(isPhrase(value) ? value : [typeof value === "number" ? String(value) : value])];
  });
  return mergeStrings(parts);
}

export function code(text: string): { readonly code: string } {
  return { code: text };
}

export function strong(text: string): { readonly strong: string } {
  return { strong: text };
}

function isPhrase(value: unknown): value is Phrase {
  return Array.isArray(value);
}

/** Merges adjacent plain strings. */
function mergeStrings(parts: Phrase): Phrase {
  const result: PhrasePart[] = [];
  for (const part of parts) {
    const last = result.at(-1);
    if (part === "") continue;
    if (typeof part === "string" && typeof last === "string") result[result.length - 1] = last + part;
    else result.push(part);
  }
  return result;
}

function partText(part: PhrasePart): string {
  if (typeof part === "string") return part;
  return "code" in part ? part.code : part.strong;
}
