// Formatting of times, lists, values and entries, shared by all explanations.
import type { JsonValue, TraceEntry } from "../../trace/index.ts";
import { code, type Phrase, say } from "./phrase.ts";

/** Words that are longer than this are cut off: keys and values of the course have 32 characters. */
const LONG_WORD = /\w{17,}/g;
const TEXT_MAX = 40;

/** "2.210 s". */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** "8 ms", "0.5 s". */
export function durationText(ms: number): string {
  if (ms < 10) return `${Number(ms.toFixed(1))} ms`;
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/** "n1", "n1 and n2", "n1, n2 and n3". */
export function listText(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

/** "1 entry", "3 entries". */
export function count(number: number, noun: string): string {
  const plural = noun.endsWith("y") && !/[aeiou]y$/.test(noun) ? `${noun.slice(0, -1)}ies` : `${noun}s`;
  return `${number} ${number === 1 ? noun : plural}`;
}

/** A key or value as it fits into a sentence. */
export function shortened(text: string): string {
  const short = text.replace(/\s+/g, " ").replace(LONG_WORD, (word) => `${word.slice(0, 4)}…`);
  return short.length <= TEXT_MAX ? short : `${short.slice(0, TEXT_MAX)}…`;
}

export function valueText(value: JsonValue | undefined): string {
  if (value === undefined || value === null) return "nothing";
  if (value === "") return '""';
  return shortened(typeof value === "string" ? value : JSON.stringify(value));
}

/** A client's request: "put k0=plum", "get k0", "cas k0=1 → 2". */
export function requestText({
  name,
  key,
  value,
}: {
  readonly name: string;
  readonly key: string;
  readonly value?: JsonValue;
}): string {
  const [from, to] = name === "cas" && Array.isArray(value) ? value : [];
  const what = to === undefined ? valueText(value) : `${valueText(from)} → ${valueText(to)}`;
  return `${name} ${shortened(key)}${value === undefined ? "" : `=${what}`}`.trim();
}

/** An entry's name in a sentence: "k0=plum", "the first entry of term 3". */
export function entryName({ index, term, kind, text }: TraceEntry): Phrase {
  if (kind === "noop") return say`the first entry of term ${term}`;
  if (kind === "membership") return say`the new list of members`;
  if (text === undefined || text === "") return say`entry ${index}`;
  return [code(shortened(commandText(text).trim()))];
}

/** An entry's command in short: "put k=1" becomes "k=1", and "append k=,5" becomes "k=…,5". */
export function commandText(text: string): string {
  return text.replace(/^(?:txn )?put (?=\S+=)/, "").replace(/^append (\S+?)=/, "$1=…");
}

/** Several entries by the first one's name. */
export function entryNames(entries: readonly TraceEntry[]): Phrase {
  const [first] = entries;
  if (first === undefined) return [];
  const { kind, term } = first;
  if (kind === "noop" && entries.length > 1 && entries.every((entry) => entry.term === term)) {
    return say`the first ${entries.length} entries of term ${term}`;
  }
  return entries.length === 1 ? entryName(first) : say`${entryName(first)} and ${entries.length - 1} more`;
}

/** The suffix of a statement that may rely on the guessed meaning of a message. */
export function guessSuffix(isGuess: boolean | undefined): string {
  return isGuess ? " (a guess)" : "";
}
