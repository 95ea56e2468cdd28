// Clauses as sentences.

/** "the file is empty" becomes "The file is empty.". A clause that is a sentence already stays as it is. */
export function sentence(clause: string): string {
  return `${clause.charAt(0).toUpperCase()}${clause.slice(1)}${clause.endsWith(".") ? "" : "."}`;
}
