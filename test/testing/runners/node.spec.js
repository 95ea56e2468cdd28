import { mock, test } from "node:test";
import { defineTests } from "./suite.js";

defineTests({
  runner: "node",
  test,
  useFakeTimers: () => mock.timers.enable(),
  useRealTimers: () => mock.timers.reset(),
});
