// The rules of the peer port that need no socket. The simulator runs them on its own network.
export { DeathWatch } from "./death-watch.ts";
export { answerHello, type Hello, type HelloAnswer, PROTOCOL_VERSION } from "./hello.ts";
export { KnownMembers, locatedMembers } from "./known-members.ts";
export { PING_INTERVAL_MS, SILENT_PINGS_MAX } from "./silence-watch.ts";
