// The level of detail for messages, chosen by their density.

export type Level = "arrows" | "thin" | "volume";

/** The minimum width per message for each level, in px. */
const LIMITS = { arrows: 15, thin: 4 } as const;
/** Hysteresis: more detail needs this much more zoom, so that the level doesn't flicker. */
const HYSTERESIS = 1.2;

export class DetailSelector {
  #level: Level = "arrows";

  levelAt(pxPerMessage: number): Level {
    const needed = (level: "arrows" | "thin"): number => {
      const isAlreadyShown = level === "arrows" ? this.#level === "arrows" : this.#level !== "volume";
      return isAlreadyShown ? LIMITS[level] : LIMITS[level] * HYSTERESIS;
    };
    if (pxPerMessage >= needed("arrows")) this.#level = "arrows";
    else if (pxPerMessage >= needed("thin")) this.#level = "thin";
    else this.#level = "volume";
    return this.#level;
  }
}
