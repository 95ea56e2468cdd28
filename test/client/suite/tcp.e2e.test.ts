// The client's suite over TCP. suite.test.ts runs it in memory.
import { describe } from "node:test";
import { describeClient } from "./suite.ts";
import { overTcp } from "./transports.ts";

describe("the client", () => describeClient("over TCP", overTcp));
