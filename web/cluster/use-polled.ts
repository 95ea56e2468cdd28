// Repeats a request while the page is visible.
import { useEffect, useRef, useState } from "preact/hooks";
import { CallError } from "./member-calls.ts";

export const POLL_INTERVAL_MS = 4000;
const RETRY_MS = 1000;

export interface Polled<Answer> {
  /** The last successful response. */
  readonly answer?: Answer | undefined;
  /** Set if the last request failed. */
  readonly error?: CallError;
}

interface PollOptions<Answer> {
  /** A change of this value causes an immediate request. */
  readonly trigger?: unknown;
  /** The pause after a response. Default: POLL_INTERVAL_MS. */
  readonly pauseMsAfter?: (answer: Answer) => number;
}

/** Polls with the most recently passed `request` function. */
export function usePolled<Answer>(
  request: () => Promise<Answer>,
  { trigger, pauseMsAfter }: PollOptions<Answer> = {},
): Polled<Answer> {
  const [polled, setPolled] = useState<Polled<Answer>>({});
  const latestRequest = useRef(request);
  latestRequest.current = request;
  useEffect(() => {
    let timer = 0;
    let isCancelled = false;
    const poll = async (): Promise<void> => {
      let pauseMs = RETRY_MS;
      try {
        if (!document.hidden) {
          const answer = await latestRequest.current();
          if (!isCancelled) setPolled({ answer });
          pauseMs = pauseMsAfter?.(answer) ?? POLL_INTERVAL_MS;
        }
      } catch (error) {
        if (!(error instanceof CallError)) throw error;
        if (!isCancelled) setPolled(({ answer }) => ({ answer, error }));
      }
      if (!isCancelled) timer = window.setTimeout(poll, pauseMs);
    };
    void poll();
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, [trigger]);
  return polled;
}
