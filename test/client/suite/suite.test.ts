// The client's suite over streams in memory. tcp.e2e.test.ts runs it over TCP.
import { describe } from "node:test";
import { describeClient } from "./suite.ts";
import { inMemory } from "./transports.ts";

describe("the client", () => describeClient("over streams in memory", inMemory));
