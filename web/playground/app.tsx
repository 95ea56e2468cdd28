// The whole page: headline, stage, action bar, side panel and time axis.
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useReducer, useRef, useState } from "preact/hooks";
import type { Recording } from "../../src/lab/explain/index.ts";
import { KeysDialog } from "../shared/keys-dialog.tsx";
import { TopBar } from "../shared/top-bar.tsx";
import { PhraseText } from "../shared/words.tsx";
import { BreakPanel } from "./bugs/break-panel.tsx";
import { comparedBugOf } from "./bugs/demonstrations.ts";
import { plantedBugNamed } from "./bugs/planted-bugs.ts";
import { planFromScenario, readCommandFor, save, saveCommandFor } from "./files.ts";
import { LessonRun } from "./lessons/index.ts";
import { LessonList, Welcome } from "./lessons/lesson-list.tsx";
import { LessonHeadline, LessonPanel } from "./lessons/lesson-panel.tsx";
import { countAnswers, verdictAt } from "./linearizability.ts";
import { ActionBar, cutAt } from "./panels/action-bar.tsx";
import { Controls } from "./panels/controls.tsx";
import { useNarration } from "./panels/narration.ts";
import type { RunFiles } from "./panels/run-settings.tsx";
import { SidePanel } from "./panels/side-panel.tsx";
import { TimeAxis } from "./panels/time-axis.tsx";
import { VersionDialog } from "./panels/version-dialog.tsx";
import { Playground } from "./playground.ts";
import { handleShortcut, SHORTCUTS } from "./shortcuts.ts";
import { Clients } from "./stage/clients.tsx";
import { messageChipsAt, momentAt } from "./stage/moment.ts";
import { requestsAt } from "./stage/requests.ts";
import { Stage } from "./stage/stage.tsx";
import type { Selection } from "./suggestions.ts";
import { type PageLink, useLink } from "./use-link.ts";
import { script } from "./worker.ts?script";
import type { WorkerCommand, WorkerEvent } from "./worker-messages.ts";

/** With reduced motion, playback shows each event for this long. */
const EVENT_MS = 700;

export function App(): JSX.Element {
  const { playground, files } = usePlayground();
  const [panel, setPanel] = useState<"lessons" | "break" | undefined>(undefined);
  const lesson = LessonRun.of(playground);
  const closePanel = () => setPanel(undefined);
  const [selection, select] = useState<Selection>();
  const [showsKeys, setShowsKeys] = useState(false);
  const { link, updateLink, question } = useLink(playground, files);
  const togglePanel = (name: "lessons" | "break") => {
    lesson?.end();
    setPanel(panel === name ? undefined : name);
  };
  useLayoutEffect(() => {
    if (lesson === undefined) return;
    closePanel();
    select(undefined);
  }, [lesson]);
  usePlay(playground);
  const { recording, readings, at, plan, notice } = playground;
  const moment = useMemo(() => momentAt(recording, at, readings), [recording, recording.eventCount, at]);
  const requests = useMemo(() => requestsAt(recording, moment.event), [recording, moment.event]);
  const chips = useMemo(() => messageChipsAt(recording, moment), [moment]);
  const { members } = moment;
  const size = members.length || plan.size;
  const { headline, badge, broken: brokenRuleStory, harms: anomalies } = useNarration(playground, moment);
  // Open the "Break it" panel when a link points to one of its runs.
  const comparedBug = comparedBugOf(plan);
  useEffect(() => {
    if (comparedBug !== undefined) setPanel("break");
  }, [comparedBug]);
  const isUntouched = panel === undefined && plan.acts.length === 0 && plan.opened === undefined;
  const injectedBug = plantedBugNamed(plan.bug);
  const detail = headline?.detail;
  const isStarting = question === undefined && (notice === undefined || playground.simulatingMs !== undefined);
  const beforeRun = isStarting ? `Simulating ${plan.size} members` : "The run has not started";
  useKeys((event) => {
    return handleShortcut(event, {
      playground,
      members,
      selection,
      select,
      toggleHelp: () => setShowsKeys((shows) => !shows),
    });
  });
  const openPanel = (): JSX.Element | undefined => {
    if (panel === "lessons") return <LessonList playground={playground} close={closePanel} />;
    if (panel === "break") return <BreakPanel playground={playground} close={closePanel} />;
    if (!isUntouched || plan.hasWriter !== true) return undefined;
    return <Welcome playground={playground} showAll={() => setPanel("lessons")} />;
  };
  return (
    <>
      <TopBar
        page="playground"
        pageUrls={{ playground: "index.html", trace: "trace.html" }}
        facts={[size === 1 ? "1 member" : `${size} members`, `seed ${plan.seed}`]}
      >
        <div class="extras">
          <button
            type="button"
            class="button plain"
            aria-pressed={panel === "lessons"}
            onClick={() => togglePanel("lessons")}
          >
            Lessons
          </button>
          <button
            type="button"
            class="button plain"
            aria-pressed={panel === "break"}
            onClick={() => togglePanel("break")}
          >
            Break it
          </button>
        </div>
        <input class="link" readOnly aria-label="Link to this moment" value={link} onFocus={selectAll} />
        <CopyButton link={link} updateLink={updateLink} />
      </TopBar>
      <main data-lesson={lesson?.phase}>
        <div class="alarm">
          {injectedBug !== undefined && (
            <p>
              <strong>Injected bug:</strong> {injectedBug.title}
            </p>
          )}
          {brokenRuleStory !== undefined && (
            <p>
              <strong>
                <PhraseText phrase={brokenRuleStory.title} />.
              </strong>{" "}
              <PhraseText phrase={brokenRuleStory.detail ?? []} />
            </p>
          )}
        </div>
        {lesson !== undefined ? (
          <LessonHeadline run={lesson} notice={notice} />
        ) : (
          <header class="headline">
            <div>
              <h1 aria-live={playground.isPlaying ? "off" : "polite"}>
                {headline === undefined ? beforeRun : <PhraseText phrase={headline.title} />}
              </h1>
              <p class="second" data-is-notice={notice !== undefined || undefined}>
                {notice ?? (detail === undefined ? "" : <PhraseText phrase={detail} />)}
              </p>
            </div>
            {badge === undefined ? (
              moment.event > 0 && <Verdict recording={recording} event={moment.event} />
            ) : (
              <p class="badge">✕ {badge}</p>
            )}
          </header>
        )}
        <div class="middle">
          <div class="scene">
            <Stage
              moment={moment}
              chips={chips}
              requests={requests}
              harms={anomalies}
              selection={selection}
              select={select}
              hidesVerdicts={lesson?.hasOpenQuestion === true}
              cutLink={({ isNext, ...cut }) => {
                const act = cutAt(moment, cut);
                if (act === undefined) return;
                if (isNext) playground.actInSameBranch(act);
                else playground.act(act);
              }}
            />
            <Clients recording={recording} requests={requests} harms={anomalies} event={moment.event} />
            {(lesson === undefined || lesson.phase === "left" || selection !== undefined) && (
              <ActionBar
                playground={playground}
                moment={moment}
                chips={chips}
                selection={selection}
                clear={() => select(undefined)}
              />
            )}
          </div>
          {lesson !== undefined ? (
            <LessonPanel run={lesson} />
          ) : (
            <SidePanel
              playground={playground}
              moment={moment}
              selection={selection}
              files={files}
              brokenRuleStory={brokenRuleStory}
            >
              {openPanel()}
            </SidePanel>
          )}
        </div>
        <footer class="timeline">
          <Controls playground={playground} />
          <TimeAxis playground={playground} members={members} />
        </footer>
      </main>
      {question !== undefined && <VersionDialog {...question} />}
      {showsKeys && <KeysDialog keys={SHORTCUTS} onClose={() => setShowsKeys(false)} />}
    </>
  );
}

/** The result of the checks up to this moment. The rules of Raft are checked at every step. */
function Verdict({ recording, event }: { readonly recording: Recording; readonly event: number }): JSX.Element {
  const answers = countAnswers(recording, event);
  const verdict = useMemo(() => verdictAt(recording, event), [recording, answers]);
  return (
    <p class="verdict">
      No rule broken
      {verdict !== undefined && answers > 0 && (
        <>
          <br />
          {answers} {answers === 1 ? "response" : "responses"}, {verdict}
        </>
      )}
    </p>
  );
}

function selectAll({ currentTarget }: { readonly currentTarget: HTMLInputElement }): void {
  currentTarget.select();
}

function CopyButton({ link, updateLink }: Pick<PageLink, "link" | "updateLink">): JSX.Element {
  const [copied, setCopied] = useState<string>();
  const copy = async () => {
    const fragment = await updateLink();
    try {
      await navigator.clipboard.writeText(location.href.replace(/#.*/s, "") + fragment);
      setCopied(fragment);
    } catch {
      // The clipboard is denied or absent on some pages. The user can then copy from the focused field.
      document.querySelector<HTMLInputElement>("input.link")?.focus();
    }
  };
  return (
    <button type="button" class="button main copy" onClick={copy}>
      {copied === link ? (
        "Copied"
      ) : (
        <>
          Copy link<span class="more"> to this moment</span>
        </>
      )}
    </button>
  );
}

/** Starts the worker from a Blob, which also works under file://. */
function startWorker(): Worker {
  return new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })));
}

/** Creates the model and its worker, and connects the saving and opening of files. */
function usePlayground(): {
  readonly playground: Playground;
  readonly files: RunFiles;
} {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const session = useMemo(() => {
    const worker = startWorker();
    const model = new Playground({ command: (order: WorkerCommand) => worker.postMessage(order) }, () =>
      redraw(undefined),
    );
    worker.addEventListener("message", async ({ data }: MessageEvent<WorkerEvent>) => {
      if ("run" in data) model.onWorkerEvent(data);
      else if (data.type === "written") save(data, model.plan.seed);
      else if (data.type === "read") model.open(await planFromScenario(data.scenario, data.remark), 0);
      else if (data.type === "unreadable") model.showNotice(data.reason);
    });
    const files = {
      save: async () => worker.postMessage(await saveCommandFor(model)),
      open: (file: File) =>
        readCommandFor(file).then(
          (command) => worker.postMessage(command),
          (error: Error) => model.showNotice(error.message),
        ),
    };
    return { playground: model, files };
  }, []);
  useEffect(() => {
    const onDragOver = (event: DragEvent) => event.preventDefault();
    const drop = (event: DragEvent) => {
      event.preventDefault();
      const file = event.dataTransfer?.files[0];
      if (file !== undefined) session.files.open(file);
    };
    addEventListener("dragover", onDragOver);
    addEventListener("drop", drop);
    return () => {
      removeEventListener("dragover", onDragOver);
      removeEventListener("drop", drop);
    };
  }, []);
  return session;
}

/** Lets virtual time pass while the page plays. */
function usePlay(playground: Playground): void {
  const { isPlaying } = playground;
  const hasRun = playground.reachedMs > 0;
  useEffect(() => {
    if (!isPlaying || !hasRun) return undefined;
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) {
      const timer = setInterval(() => {
        if (playground.guide?.momentAfter(EVENT_MS) !== undefined) return playground.advance(EVENT_MS);
        playground.step(1);
        playground.isPlaying = true;
      }, EVENT_MS);
      return () => clearInterval(timer);
    }
    let [frame, before] = [0, performance.now()];
    const onFrame = (now: number) => {
      // A frame may arrive after playback has stopped. A page that was hidden resumes where it was.
      if (playground.isPlaying) playground.advance(Math.min(100, now - before));
      before = now;
      frame = requestAnimationFrame(onFrame);
    };
    frame = requestAnimationFrame(onFrame);
    return () => cancelAnimationFrame(frame);
  }, [isPlaying, hasRun]);
}

function useKeys(onKeyDown: (event: KeyboardEvent) => boolean): void {
  const latest = useRef(onKeyDown);
  latest.current = onKeyDown;
  useLayoutEffect(() => {
    const listen = (event: KeyboardEvent) => {
      if (latest.current(event)) event.preventDefault();
    };
    addEventListener("keydown", listen);
    return () => removeEventListener("keydown", listen);
  }, []);
}
