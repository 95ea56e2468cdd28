// Terms from the course's protocol, which must not appear in output for Maelstrom users.

/** Does not match the verbs "get" and "Put", or the step name `redirect`. */
export const COURSE_WORD =
  /\b(?:hellos?|MIDs?|FFFF|000[0-4]|UDP|dst|[Dd]atagrams?|[Ss]ockets?|[Gg]raders?|[Cc]onfigs?|[Rr]eplicas?|puts?|Puts|[Rr]edirect(?:s|ed)|(?:a|to) redirect|Redirect|(?:[Aa]|[Tt]he) gets?|Gets|course's)\b|"(?:ok|fail|leader|redirect)"/;
