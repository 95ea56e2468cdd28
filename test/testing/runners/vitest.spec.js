import { test, vi } from "vitest";
import { defineTests } from "./suite.js";

defineTests({ runner: "vitest", test, useFakeTimers: vi.useFakeTimers, useRealTimers: vi.useRealTimers });
