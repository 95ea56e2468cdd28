// Formats a message fragment as a sentence.

/** Capitalizes a clause, and adds a full stop unless it already has one. */
export function sentence(clause: string): string {
  return `${clause.charAt(0).toUpperCase()}${clause.slice(1)}${clause.endsWith(".") ? "" : "."}`;
}
