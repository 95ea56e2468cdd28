// Helpers of the test programs. Each program has one classic bug, and a corrected form that must pass every seed.
import { type Client, RpcError } from "../../../src/index.ts";

export const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
/** Waits for the next request: one second on average. */
export const think = () => sleep(Math.random() * 2000);
export const WORKERS = ["w1", "w2", "w3"];

/** Retries a step until it succeeds. */
export async function retry<T>(step: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await step();
    } catch (error) {
      if (error instanceof TypeError || error instanceof ReferenceError) throw error;
      await sleep(200);
    }
  }
}

export function ignoreOutage(error: unknown): void {
  if (!(error instanceof RpcError)) throw error;
}

/** Asserts a program's property. The prefix "BUG:" distinguishes a violation from other failures. */
export function check(isRight: boolean, message: string): void {
  if (!isRight) throw new Error(`BUG: ${message}`);
}

export const repeated = <T>(items: T[]) => items.find((item, position) => items.indexOf(item) !== position);
export const list = async (client: Client, prefix: string) =>
  (await retry(() => client.get(prefix, { prefix: true }))).kvs;
