// The page sizes for paginated reads of a key range. They don't affect results, so the simulator chooses small sizes to
// exercise, with a few keys, code paths that would otherwise need thousands.

/** All sizes are numbers of keys. */
export interface PageSizes {
  /** The size of the first page. It is small because value sizes are not known yet, and requests have no byte limit. */
  readonly first: number;
  /** The maximum size of a page that includes values. */
  readonly pairsMax: number;
  /** The maximum size of a keys-only page. */
  readonly keysMax: number;
}

export const PAGE_SIZES: PageSizes = { first: 32, pairsMax: 1000, keysMax: 8192 };
