// Embeds the database in an application (docs/use/embedded.md). `open` starts a member in a separate process, and
// returns a client connected to it.
/// <reference types="node" preserve="true" />
export { Embedded, open } from "./embedded.ts";
export type { OpenOptions } from "./options.ts";
