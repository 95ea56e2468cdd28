// Hints for common YAML syntax errors.

/** Common in text copied from a web page. It looks like a space, but YAML treats it as a letter. */
export const NO_BREAK_SPACE = "\u00a0";
export const NO_BREAK_ADVICE = "replace the no-break space (U+00A0) with a space";

/** Returns a hint if the line contains a common YAML mistake. */
export function adviceForLine(line: string): string | undefined {
  if (/^\s*(export\s+)?ETCD_\w+=/.test(line))
    return "the file sets environment variables: load it with EnvironmentFile= or the shell, not with --config-file";
  if (line.includes(NO_BREAK_SPACE)) return NO_BREAK_ADVICE;
  if (line.startsWith("```")) return "remove the Markdown fence";
  if (/^ *\t/.test(line)) return "indent with spaces, not tabs";
  if (/^\s*[\w-]+:[^\s/]/.test(line)) return "put a space after the colon";
  if (/^\s*[\w-]+\s*=/.test(line)) return 'write "name: value", not "name=value"';
  if (/^\s*[\w-]+:\s+[*@%`]/.test(line)) return "put the value in quotes";
  return undefined;
}
