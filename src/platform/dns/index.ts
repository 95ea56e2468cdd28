// Resolves host names for members and clients.
export { RESOLVER, withLookup } from "./resolver.ts";
