// Loads string-width on first use, because it would add about 40 ms to the start of every command. This file is
// CommonJS because only `require` is both lazy and synchronous, in Node and in the bundles.

/** @type {typeof import("string-width").default | undefined} */
let stringWidth;

/**
 * Returns the number of terminal columns that `text` occupies.
 * @param {string} text
 */
exports.textWidth = (text) => {
  stringWidth ??= require("string-width").default;
  return stringWidth(text);
};
