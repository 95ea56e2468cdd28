// Translates the steps' messages to Maelstrom's terminology: nodes, reads and writes, init_ok and errors.
//
// Steps are written in the course's terminology, and every text passes through `reword` before a Maelstrom user sees
// it. words.test.ts translates every string in the steps' source files, and fails if a course term remains.

/** Matches text from the node or the user, which is not translated: text in backticks, or after one of these labels. */
const VERBATIM = /(`[^`]*`|(?:its last output|printed an exception|Its logs): .*)/s;

/** A sentence with one of these words is about the course alone, and is omitted. */
const COURSE_ONLY = /\b(?:graders?|configs?|course|simulator)\b/i;

/** Matches "get" as a noun ("a get the", "answers gets"), but not as a verb ("gets the entries", "get at most two"). */
const GET_AS_REQUEST =
  /(?<=\b(?:[Aa]|[Tt]he|[Ee]ach|[Ee]very|later|any|no) )get(s?)\b|\bget(s?)\b(?! (?:an?|the|no|its|their|more|another|at (?:most|least))\b| ")/g;

/** The replacements are applied in order, so a phrase must precede the words that it contains. */
const GLOSSARY: readonly (readonly [course: RegExp, maelstrom: string])[] = [
  [/\b(?:said|says?) hello\b/g, "answered init"],
  [/\bhello\b/g, "init_ok"],
  [/"ok"/g, "an ok"],
  [/\bno an ok\b/g, "no ok"],
  [/"fail"/g, "an error"],
  [/\bRedirect gets on followers\b/g, "On a follower, proxy a get to the leader, or answer error 11"],
  [/\breferred the put\b/g, "proxied the put"],
  [/\blast named\b/g, "last followed"],
  [/\bnamed (none|it\b(?!self))/g, "followed $1"],
  [/\bnamed itself as the leader, but the other replica did not\b/g, "acted as the leader, but had no follower"],
  [/\b(was|were|never|been) put\b/g, "$1 written"],
  [GET_AS_REQUEST, "read$1$2"],
  [/\bGets\b/g, "Reads"],
  [/\bput(s?)\b/g, "write$1"],
  [/\bPuts\b/g, "Writes"],
  [/\breplica(s?)\b/g, "node$1"],
  [/\bReplica(s?)\b/g, "Node$1"],
  [/\bdatagram(s?)\b/g, "message$1"],
  [/(?<=\bwith )""/g, "error 20 (key-does-not-exist)"],
  [/"(\d{6,9})"/g, "$1"],
];

/** Translates whole sentences. A second call changes nothing. */
export function reword(text: string): string {
  return text
    .split(VERBATIM)
    .map((part, at) => (at % 2 === 1 ? part : translate(dropCourseOnlySentences(part))))
    .join("")
    .trim();
}

function dropCourseOnlySentences(text: string): string {
  return text
    .split(/(?<=[.?]\s)(?=[A-Z])/)
    .filter((sentence) => !COURSE_ONLY.test(sentence))
    .join("");
}

function translate(text: string): string {
  return GLOSSARY.reduce((result, [course, maelstrom]) => result.replace(course, maelstrom), text);
}
