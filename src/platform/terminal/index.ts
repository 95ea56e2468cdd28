// Terminal output: colors and status lines.
export { type Paint, paintFor, type Style, wantsColors } from "./colors.ts";
export { type DisplayStream, progressBar, StatusLines } from "./status-lines.ts";
