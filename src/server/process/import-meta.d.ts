// The addition to `import.meta` of scripts/bundle/cached-start.mjs.

interface ImportMeta {
  /** Saves the code that V8 has compiled so far, for later starts. Only a program with a code cache has it. */
  readonly saveCode?: () => void;
}
