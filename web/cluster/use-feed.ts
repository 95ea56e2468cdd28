// Polls the cluster's status while the page is visible.
import { useEffect, useRef, useState } from "preact/hooks";
import { ClusterState } from "./cluster-state.ts";
import { CallError, type MemberCalls } from "./member-calls.ts";

/** Short enough for a member's failure to appear within a second. */
const POLL_MS = 400;

export interface Feed {
  readonly state: ClusterState;
  readonly now: number;
  /** The member requires the user to sign in. */
  readonly isSignedOut: boolean;
}

interface FeedControls {
  /** Polls immediately. */
  readonly ask: () => Promise<void>;
  /** Forgets the status, and assumes that a sign-in is required until the member responds without one. */
  readonly reset: () => void;
}

export function useFeed(calls: MemberCalls): Feed & FeedControls {
  const [feed, setFeed] = useState<Feed>(() => emptyFeed({ isSignedOut: false }));
  const { state } = feed;
  const pollRef = useRef(async (): Promise<void> => undefined);
  useEffect(() => {
    let timer = 0;
    let latestRequest = 0;
    let { isSignedOut } = feed;
    const poll = async (): Promise<void> => {
      clearTimeout(timer);
      const request = ++latestRequest;
      try {
        const answer = await calls.status(state.secondsMissing(performance.now()));
        if (request !== latestRequest) return;
        state.add(answer, performance.now());
        isSignedOut = false;
      } catch (error) {
        // A newer request was sent meanwhile, for example after a sign-in, so this failure is obsolete.
        if (request !== latestRequest) return;
        state.markOutdated();
        // A slow response must not remove the sign-in form while the user fills it in.
        isSignedOut ||= error instanceof CallError && error.isSignedOut;
      }
      const next = { state, now: performance.now(), isSignedOut };
      setFeed((before) => (before.state === state ? next : before));
      if (!document.hidden) timer = window.setTimeout(poll, POLL_MS);
    };
    const onVisibilityChange = (): void => void (document.hidden || poll());
    pollRef.current = poll;
    document.addEventListener("visibilitychange", onVisibilityChange);
    void poll();
    return () => {
      latestRequest++;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", onVisibilityChange);
    };
  }, [state]);
  return { ...feed, ask: () => pollRef.current(), reset: () => setFeed(emptyFeed({ isSignedOut: true })) };
}

function emptyFeed({ isSignedOut }: Pick<Feed, "isSignedOut">): Feed {
  return { state: new ClusterState(), now: performance.now(), isSignedOut };
}
