// Reports failed assertions even if the caller catches the error. Otherwise, an application would mistake a failed
// assertion in a fake service for an outage, and retry.
import { currentIncarnation } from "./incarnation.ts";

/**
 * Runs `act` and passes on its result or error. An assertion error from node:assert, Chai, Vitest or Jest also fails
 * the simulation run.
 */
export async function failOnAssertion<Result>(act: () => Result): Promise<Awaited<Result>> {
  try {
    return await act();
  } catch (error) {
    if (Object(error).name === "AssertionError" || "matcherResult" in Object(error)) currentIncarnation()?.fail(error);
    throw error;
  }
}
