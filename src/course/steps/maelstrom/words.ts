// The steps' sentences in Maelstrom's words: nodes, reads and writes, init_ok and errors.
//
// Steps are written once, in the course's words, and every text passes through `reword` on its way to a Maelstrom user.
// words.test.ts rewords every sentence in the steps' sources, and fails if a word of the course is left.

/**
 * Text of the node or the user, which stays as it is: a quotation in backticks, or the rest after one of these labels.
 */
const VERBATIM = /(`[^`]*`|(?:its last output|printed an exception|Its logs): .*)/s;

/** A sentence with one of these words is about the course alone, and is omitted. */
const COURSE_ONLY = /\b(?:graders?|configs?|course|simulator)\b/i;

/** "gets the entries" and "could get at most two" have a verb, but "a get the" and "answers gets" have a request. */
const GET_AS_REQUEST =
  /(?<=\b(?:[Aa]|[Tt]he|[Ee]ach|[Ee]very|later|any|no) )get(s?)\b|\bget(s?)\b(?! (?:an?|the|no|its|their|more|another|at (?:most|least))\b| ")/g;

/** In order: phrases come before their words. */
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
  [/\bput gets into\b/g, "append gets to"],
  [/\bclient put\b/g, "client wrote"],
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
    .map((part, at) => (at % 2 === 1 ? part : translate(withoutCourse(part))))
    .join("")
    .trim();
}

function withoutCourse(text: string): string {
  return text
    .split(/(?<=[.?]\s)(?=[A-Z])/)
    .filter((sentence) => !COURSE_ONLY.test(sentence))
    .join("");
}

function translate(text: string): string {
  return GLOSSARY.reduce((result, [course, maelstrom]) => result.replace(course, maelstrom), text);
}
