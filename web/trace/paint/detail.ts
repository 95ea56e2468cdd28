// The level of detail for messages, chosen by their density.

export type Level = "arrows" | "thin" | "volume";

/** The minimum width per message for each level, in px. */
const LIMITS = { arrows: 15, thin: 4 } as const;
/** Hysteresis: more detail needs this much more zoom, so that the level doesn't flicker. */
const HYSTERESIS = 1.2;

export class Detail {
  #level: Level = "arrows";

  levelAt(px: number): Level {
    const needed = (level: "arrows" | "thin"): number => {
      const hasIt = level === "arrows" ? this.#level === "arrows" : this.#level !== "volume";
      return hasIt ? LIMITS[level] : LIMITS[level] * HYSTERESIS;
    };
    if (px >= needed("arrows")) this.#level = "arrows";
    else if (px >= needed("thin")) this.#level = "thin";
    else this.#level = "volume";
    return this.#level;
  }
}
