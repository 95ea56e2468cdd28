// User input: UTF-8 text files and standard input.
export { InputError, inputErrorOf } from "./input-error.ts";
export { DATA_BYTES_MAX, SETTINGS_BYTES_MAX } from "./limits.ts";
export { nextLine } from "./next-line.ts";
export { decodeTextFile, readText, readTextFile } from "./text-file.ts";
export { textLines, textPieces } from "./text-stream.ts";
export { readBytes, readCredentialFile, readCredentialFileSync, readStandardInput } from "./whole-input.ts";
