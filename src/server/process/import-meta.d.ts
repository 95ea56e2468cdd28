// Declares the property that scripts/bundle/cached-start.mjs adds to `import.meta`.

interface ImportMeta {
  /** Saves V8's compiled code for later startups. Defined only if the program runs with a code cache. */
  readonly saveCode?: () => void;
}
