// Failed assertions in code whose errors someone catches. An app would take one in a fake for an outage, and retry.
import { currentIncarnation } from "./incarnation.ts";

/** Settles as `act` does. An assertion of node:assert, Chai, Vitest or Jest that fails in it also fails the run. */
export async function failOnAssertion<Result>(act: () => Result): Promise<Awaited<Result>> {
  try {
    return await act();
  } catch (error) {
    if (Object(error).name === "AssertionError" || "matcherResult" in Object(error)) currentIncarnation()?.fail(error);
    throw error;
  }
}
