// A hook that keeps the page's URL and the displayed run in sync.
import { useEffect, useRef, useState } from "preact/hooks";
import { fileUrl } from "../shared/file-url.ts";
import { LessonRun } from "./lessons/index.ts";
import { formatLink, readLink } from "./link.ts";
import type { RunFiles } from "./panels/run-settings.tsx";
import type { VersionQuestion } from "./panels/version-dialog.tsx";
import type { Playground } from "./playground.ts";

/** The interval at which the URL is updated. */
const LINK_EVERY_MS = 300;

export interface PageLink {
  /** The URL's fragment, which may lag behind the displayed moment by LINK_EVERY_MS. */
  readonly link: string;
  /** Brings the URL up to date, and returns its fragment. */
  readonly updateLink: () => Promise<string>;
  readonly question: VersionQuestion | undefined;
}

/** Keeps the URL in sync with the run and the time, and opens any URL that the visitor enters. */
export function useLink(playground: Playground, files: RunFiles): PageLink {
  const [link, setLink] = useState("#");
  const [question, setQuestion] = useState<VersionQuestion>();
  /** The URL fragment that the page last opened or wrote. Any other fragment was entered by the user. */
  const ownHash = useRef<string>(undefined);
  useEffect(() => {
    /** Asks whether to run a link from another version. Never resolves if the user enters another URL first. */
    const confirmVersion = async (version: string): Promise<boolean> => {
      playground.isPlaying = false;
      const shouldRun = await new Promise<boolean>((answer) => setQuestion({ version, answer }));
      setQuestion(undefined);
      return shouldRun;
    };
    const show = async (hash: string): Promise<void> => {
      // `keelson playground FILE` serves the file beside the page.
      const file = new URLSearchParams(location.search).get("file");
      if (file !== null && hash === "") {
        const name = file.replace(/.*\//s, "");
        const response = await fetch(fileUrl(file)).catch(() => undefined);
        if (response?.ok === true) files.open(new File([await response.blob()], name));
        else playground.showNotice(`${name} could not be loaded. Check that it exists, and run the command again.`);
        return;
      }
      const { plan, at, progress, version, unrecognized } = await readLink(hash);
      if (version !== undefined && version !== KEELSON_VERSION && !(await confirmVersion(version))) return show("");
      if (progress === undefined) {
        playground.setGuide(undefined);
        playground.open(plan, at);
        playground.isPlaying = hash === "";
      } else LessonRun.resume(playground, progress, { plan, at });
      if (unrecognized.length > 0)
        playground.showNotice(`These parts of the link were not recognized: ${unrecognized.join(", ")}.`);
    };
    const open = async () => {
      const { hash } = location;
      setQuestion(undefined);
      if (hash === ownHash.current) return;
      await show(hash).finally(() => {
        ownHash.current = hash;
      });
    };
    open();
    addEventListener("hashchange", open);
    return () => removeEventListener("hashchange", open);
  }, []);
  const written = useRef("");
  const updateLink = async (): Promise<string> => {
    const { hash } = location;
    if (playground.reachedMs === 0 || hash !== ownHash.current) return hash;
    const { plan, at } = playground;
    const fragment = await formatLink({ plan, at, progress: LessonRun.of(playground)?.progress }, KEELSON_VERSION);
    if (fragment === written.current || hash !== location.hash) return fragment;
    written.current = fragment;
    history.replaceState(null, "", fragment);
    ownHash.current = location.hash;
    setLink(fragment);
    return fragment;
  };
  useEffect(() => {
    const timer = setInterval(updateLink, LINK_EVERY_MS);
    return () => clearInterval(timer);
  }, []);
  return { link, updateLink, question };
}
