// The cluster page: what the cluster is doing, its keys, and what clients hold.
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type KeyList, KeysDialog } from "../shared/keys-dialog.tsx";
import { TopBar } from "../shared/top-bar.tsx";
import { Acts } from "./acts.tsx";
import type { Bytes } from "./bytes.ts";
import { Charts } from "./charts-panel.tsx";
import { ClusterState } from "./cluster-state.ts";
import { headlineOf } from "./headline.ts";
import { History } from "./history.tsx";
import { Keys } from "./keys.tsx";
import { pausesOf } from "./lanes.ts";
import { LeasesPanel, useLeases } from "./leases-panel.tsx";
import { Live } from "./live.tsx";
import { CallError, MemberCalls } from "./member-calls.ts";
import { Members } from "./members.tsx";
import { ago, counted } from "./numbers.ts";
import { SignIn } from "./sign-in.tsx";

/** A killed member must show within a second. */
const POLL_MS = 400;

const KEYS: KeyList = [
  ["/", "search"],
  ["↑ ↓", "go through the keys"],
  ["→ ←", "open and close a group of keys"],
  ["P", "larger type, for projectors"],
  ["?", "this list"],
];

/** What keeps the page from knowing the present. */
type Trouble = "signed out" | "no answer" | undefined;

interface Feed {
  readonly state: ClusterState;
  readonly now: number;
  readonly trouble: Trouble;
}

/** Asks for the figures again and again, while the page can be seen. */
function useFeed(calls: MemberCalls): Feed & { readonly ask: () => void } {
  const [state] = useState(() => new ClusterState());
  const [feed, setFeed] = useState<Feed>({ state, now: performance.now(), trouble: undefined });
  const again = useRef<() => void>(() => undefined);
  useEffect(() => {
    let timer = 0;
    let isOver = false;
    let trouble: Trouble;
    let asked = 0;
    const ask = async (): Promise<void> => {
      clearTimeout(timer);
      const number = ++asked;
      try {
        const answer = await calls.figures(state.secondsMissing(performance.now()));
        if (number !== asked) return;
        state.add(answer, performance.now());
        trouble = undefined;
      } catch (error) {
        // Someone has signed in meanwhile: that the question before was refused means nothing any more.
        if (number !== asked) return;
        // A slow answer must not take away the form that someone is filling in.
        if (trouble !== "signed out")
          trouble = error instanceof CallError && error.isSignedOut ? "signed out" : "no answer";
      }
      if (isOver) return;
      setFeed({ state, now: performance.now(), trouble });
      clearTimeout(timer);
      if (!document.hidden) timer = window.setTimeout(ask, POLL_MS);
    };
    const shown = (): void => void (document.hidden || ask());
    again.current = () => void ask();
    document.addEventListener("visibilitychange", shown);
    void ask();
    return () => {
      isOver = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", shown);
    };
  }, []);
  return { ...feed, ask: () => again.current() };
}

export function App(): JSX.Element {
  const [calls] = useState(() => new MemberCalls());
  const { state, now, trouble, ask } = useFeed(calls);
  const [selected, select] = useSelection();
  const [search, setSearch] = useState("");
  const { areKeysShown, hideKeys } = usePageKeys();
  const leases = useLeases(calls, trouble === undefined && state.answer?.hasGateway === true);
  const { answer } = state;
  if (trouble === "signed out")
    return (
      <>
        <Bar facts={[]} />
        <SignIn calls={calls} done={ask} wasSignedIn={calls.user !== undefined} />
      </>
    );
  if (answer === undefined) return <Starting isSilent={trouble === "no answer"} />;
  const pauses = pausesOf(state, now);
  const { first, second } = trouble === undefined ? headlineOf(state.members, { pauses, now }) : silence(state, now);
  const revision = Math.max(...state.members.map(({ figures }) => figures?.revision ?? 0));
  const own = answer.members.find(({ id }) => id === answer.self);
  const facts = [counted(answer.members.length, "member"), answer.isWritable ? "can write" : "read-only"];
  return (
    <>
      <Bar facts={calls.user === undefined ? facts : [...facts, calls.user]}>
        <Acts calls={calls} state={state} />
      </Bar>
      <main>
        <section class="overview" aria-label="The cluster">
          <div class="headline" role="status">
            <h1>{first}</h1>
            <p class="second">{second}</p>
          </div>
          {trouble === "no answer" && <OtherPages state={state} />}
          <Members calls={calls} state={state} now={now} />
          <Charts state={state} now={now} />
        </section>
        {answer.hasGateway ? (
          <section class="data" aria-label="Data">
            <Keys
              calls={calls}
              revision={own?.figures?.revision ?? revision}
              isWritable={answer.isWritable}
              selected={selected}
              select={select}
              leases={leases instanceof CallError ? undefined : leases}
              now={now}
              search={search}
              setSearch={setSearch}
            />
            {selected === undefined ? (
              <Live calls={calls} prefix={search} select={select} />
            ) : (
              <History
                key={selected}
                calls={calls}
                selected={selected}
                select={select}
                isWritable={answer.isWritable}
              />
            )}
            <LeasesPanel leases={leases} now={now} select={select} />
          </section>
        ) : (
          <p class="hint">Keys are not shown: this member runs with --enable-grpc-gateway=false.</p>
        )}
      </main>
      {areKeysShown && <KeysDialog keys={KEYS} onClose={hideKeys} />}
    </>
  );
}

function Bar({ facts, children }: { readonly facts: readonly string[]; readonly children?: JSX.Element }): JSX.Element {
  return (
    <TopBar page="cluster" places={{ playground: "index.html", trace: "trace.html" }} facts={facts}>
      {children}
    </TopBar>
  );
}

/** Before the first answer. A file on disk has no member to ask. */
function Starting({ isSilent }: { readonly isSilent: boolean }): JSX.Element {
  return (
    <>
      <Bar facts={[]} />
      <main>
        <div class="headline alone">
          <h1>{isSilent ? "There is no cluster here." : "Asking the cluster"}</h1>
          {isSilent && (
            <p class="second">
              Every member shows this page at <code>/ui/</code> of its client address. <code>npm start</code> starts a
              cluster.
            </p>
          )}
        </div>
      </main>
    </>
  );
}

function silence(state: ClusterState, now: number) {
  const name = state.nameOf(state.answer?.self);
  return {
    first: `${name}, which serves this page, does not answer.`,
    second: `Everything here is as it was ${ago(now - state.answeredAt)}. The page goes on by itself when ${name} is back.`,
  };
}

/** The same page, served by the other members. */
function OtherPages({ state }: { readonly state: ClusterState }): JSX.Element {
  const others = state.members.filter(
    ({ id, clientUrls }) => id !== state.answer?.self && /^https?:/.test(clientUrls[0] ?? ""),
  );
  return (
    <p class="others">
      {others.map(({ id, name, clientUrls }) => (
        <a key={id} class="button" href={`${clientUrls[0]}/ui/`}>
          Ask {name} instead
        </a>
      ))}
    </p>
  );
}

/** The selected key is part of the address. */
function useSelection(): [Bytes | undefined, (key: Bytes | undefined) => void] {
  const read = (): Bytes | undefined => {
    const text = new URLSearchParams(location.hash.slice(1)).get("key");
    try {
      return text === null ? undefined : atob(text);
    } catch {
      return undefined;
    }
  };
  const [selected, setSelected] = useState(read);
  useEffect(() => {
    const changed = (): void => setSelected(read());
    addEventListener("hashchange", changed);
    return () => removeEventListener("hashchange", changed);
  }, []);
  const select = (key: Bytes | undefined): void => {
    history.replaceState(undefined, "", key === undefined ? "#" : `#${new URLSearchParams({ key: btoa(key) })}`);
    setSelected(key);
  };
  return [selected, select];
}

/** P enlarges everything, for projectors; ? lists the keys. */
function usePageKeys(): { readonly areKeysShown: boolean; readonly hideKeys: () => void } {
  const [areKeysShown, setKeysShown] = useState(false);
  useLayoutEffect(() => {
    const pressed = ({ key, target, ctrlKey, metaKey, altKey }: KeyboardEvent): void => {
      if (ctrlKey || metaKey || altKey || (target instanceof Element && target.matches("input, textarea, select")))
        return;
      if (key === "?") setKeysShown((areShown) => !areShown);
      if (key.toLowerCase() !== "p") return;
      const root = document.documentElement;
      if (root.dataset["size"] === "large") delete root.dataset["size"];
      else root.dataset["size"] = "large";
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
  return { areKeysShown, hideKeys: () => setKeysShown(false) };
}
