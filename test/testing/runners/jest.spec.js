import { jest, test } from "@jest/globals";
import { defineTests } from "./suite.js";

defineTests({ runner: "jest", test, useFakeTimers: jest.useFakeTimers, useRealTimers: jest.useRealTimers });
