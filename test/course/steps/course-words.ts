// The words of the course's protocol, which must not reach a user of Maelstrom's.

/** "get" counts only as a noun, and "Put" only as one. The name of the step `redirect` is no word. */
export const COURSE_WORD =
  /\b(?:hellos?|MIDs?|FFFF|000[0-4]|UDP|dst|[Dd]atagrams?|[Ss]ockets?|[Gg]raders?|[Cc]onfigs?|[Rr]eplicas?|puts?|Puts|[Rr]edirect(?:s|ed)|(?:a|to) redirect|Redirect|(?:[Aa]|[Tt]he) gets?|Gets|course's)\b|"(?:ok|fail|leader|redirect)"/;
