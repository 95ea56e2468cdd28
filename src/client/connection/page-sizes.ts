// The sizes of the pages in which recipes read a prefix. Any sizes give the same results, so the simulator draws small
// ones: a few keys then take the paths that otherwise need thousands.

/** Numbers of keys. */
export interface PageSizes {
  /** A request can't limit a page's bytes, so the first page is short. */
  readonly first: number;
  /** The maximum for a page with values. */
  readonly pairsMax: number;
  /** The maximum for a page without them. */
  readonly keysMax: number;
}

export const PAGE_SIZES: PageSizes = { first: 32, pairsMax: 1000, keysMax: 8192 };
