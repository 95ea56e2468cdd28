// A repair of the code that esbuild generates for `using`.
//
// esbuild notes a block's exception in a `var`, and never clears it. If a loop catches the exception and enters the block again, leaving the
// block throws the old exception again, also in place of a `return`. A watch that had lost its connection once could then never be left, and
// the waiter of a lock hung forever.
//
// Keeping `using` as it is would avoid that. But older bundlers can't parse it, and an older Node would fail before it can name the version
// that it needs.

/** Clears the note when it is read. Line numbers don't change. Throws if esbuild's code has another form than the known one. */
export function withRepairedUsing(text) {
  return text.replaceAll(/\b__callDispose\d*\(([^)]*)\)/g, (call, list) => {
    const [, hasError] = /^_stack\d*, _error\d*, (_hasError\d*)$/.exec(list) ?? [];
    if (hasError === undefined) throw new Error(`cannot repair ${call}: see scripts/bundle/lowered-using.mjs`);
    return call.replace(hasError, `${hasError} && !(${hasError} = false)`);
  });
}
