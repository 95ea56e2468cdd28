// Reopens a watch whenever it ends.
import { errorText } from "../error-text.ts";
import { CallError } from "../member-calls.ts";

const RETRY_MS = 2000;

/** Runs `watch` repeatedly, one attempt at a time, and reports why each attempt ended. Returns a function that stops. */
export function keepWatching(
  watch: (signal: AbortSignal) => Promise<void>,
  interrupted: (reason: string) => void,
): () => void {
  const controller = new AbortController();
  let timer = 0;
  const attempt = async (): Promise<void> => {
    const reason = await watch(controller.signal).then(
      () => "the member has closed the connection",
      (error: unknown) => (error instanceof CallError ? errorText(error.message) : "the connection was lost"),
    );
    if (controller.signal.aborted) return;
    interrupted(reason);
    timer = window.setTimeout(attempt, RETRY_MS);
  };
  void attempt();
  return () => {
    clearTimeout(timer);
    controller.abort();
  };
}
