// A database inside a program (docs/use/embedded.md): `open` starts a member in another process, and returns a client of
// it.
/// <reference types="node" preserve="true" />
export { Embedded, open } from "./embedded.ts";
export type { OpenOptions } from "./options.ts";
