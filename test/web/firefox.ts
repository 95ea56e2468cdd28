// Drives headless Firefox through WebDriver BiDi. Playwright needs its own patched build of Firefox, and its BiDi mode
// sends commands that Debian's Firefox does not know.
import { once } from "node:events";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { WebSocket } from "ws";
import { eventually } from "../support/eventually.ts";
import { RunningProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const LISTENING = /WebDriver BiDi listening on (ws:\S+)/;

/** The code by which WebDriver names the End key. */
export const END_KEY = "\uE010";

/** The fields of BiDi messages that this file reads. */
type BidiMessage =
  | { readonly type: "success"; readonly id: number; readonly result: unknown }
  | { readonly type: "error"; readonly id: number; readonly error: string; readonly message: string }
  | {
      readonly type: "event";
      readonly params: { readonly level?: string; readonly text?: string };
    };

/** A reference to an element of the page. */
interface Element {
  readonly sharedId: string;
}

/** A browser with one tab. Elements are selected by XPath, which can match their visible text. */
export class Firefox {
  /** The uncaught exceptions and console errors of all pages. */
  readonly errors: string[] = [];
  readonly #downloads: string;
  readonly #program: RunningProgram;
  readonly #socket: WebSocket;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  #tab = "";

  /** Starts a browser with an empty profile that can reach only IP addresses. The caller must close it. */
  static async launch(): Promise<Firefox> {
    const profile = temporaryDirectory();
    const downloads = temporaryDirectory();
    const preferences = {
      "network.dns.disabled": true,
      "browser.download.folderList": 2,
      "browser.download.dir": downloads,
    };
    const lines = Object.entries(preferences).map(
      ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`,
    );
    writeFileSync(path.join(profile, "user.js"), lines.join(""));
    const flags = ["--headless", "--no-remote", "--profile", profile, "--remote-debugging-port=0"];
    const program = new RunningProgram("firefox-esr", flags, { env: { HOME: profile } });
    try {
      await program.prints(LISTENING, { on: "stderr" });
      const socket = new WebSocket(`${LISTENING.exec(program.stderr)?.[1]}/session`);
      await once(socket, "open");
      const firefox = new Firefox(program, socket, downloads);
      await firefox.#send("session.new", { capabilities: {} });
      await firefox.#send("session.subscribe", { events: ["log.entryAdded"] });
      return firefox;
    } catch (error) {
      await program.stop("SIGTERM");
      throw error;
    }
  }

  private constructor(program: RunningProgram, socket: WebSocket, downloads: string) {
    this.#downloads = downloads;
    this.#program = program;
    this.#socket = socket;
    socket.on("message", (text) => this.#receive(JSON.parse(String(text))));
    socket.on("close", () => {
      for (const { reject } of this.#pending.values()) reject(new Error(`Firefox has exited:\n${program.stderr}`));
    });
  }

  /** Opens a page in a new tab, and closes the previous one. */
  async open(url: string): Promise<void> {
    const { context } = await this.#send<{ context: string }>("browsingContext.create", { type: "tab" });
    if (this.#tab !== "") await this.#send("browsingContext.close", { context: this.#tab });
    this.#tab = context;
    await this.#send("browsingContext.setViewport", { context, viewport: { width: 1440, height: 900 } });
    await this.#send("browsingContext.navigate", { context, url, wait: "complete" });
  }

  /** Waits for the first element that matches. */
  find(xpath: string): Promise<Element> {
    return eventually(`the page has ${xpath}`, async () => {
      const request = { context: this.#tab, locator: { type: "xpath", value: xpath } };
      const { nodes } = await this.#send<{ nodes: readonly Element[] }>("browsingContext.locateNodes", request);
      return nodes[0] !== undefined && { sharedId: nodes[0].sharedId };
    });
  }

  /** Waits for an element, and clicks it with the mouse. */
  async click(xpath: string): Promise<void> {
    const move = { type: "pointerMove", x: 0, y: 0, origin: { type: "element", element: await this.find(xpath) } };
    await this.#perform("pointer", [move, { type: "pointerDown", button: 0 }, { type: "pointerUp", button: 0 }]);
  }

  /** Presses one key for each character. */
  async type(text: string): Promise<void> {
    await this.#perform(
      "key",
      [...text].flatMap((value) => [
        { type: "keyDown", value },
        { type: "keyUp", value },
      ]),
    );
  }

  async chooseFile(file: string): Promise<void> {
    const element = await this.find("//input[@type='file']");
    await this.#send("input.setFiles", { context: this.#tab, element, files: [file] });
  }

  /** Waits for the only download, and returns its path. Firefox 140 has no event for this. */
  download(): Promise<string> {
    return eventually("the download completes", () => {
      // The file stays empty until Firefox moves the partial download over it.
      const name = readdirSync(this.#downloads).find((each) => !each.endsWith(".part"));
      if (name === undefined) return false;
      const file = path.join(this.#downloads, name);
      return (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0 && file;
    });
  }

  /** Returns a PNG image of the tab. */
  async screenshot(): Promise<Buffer> {
    const { data } = await this.#send<{ data: string }>("browsingContext.captureScreenshot", { context: this.#tab });
    return Buffer.from(data, "base64");
  }

  async close(): Promise<void> {
    await this.#program.stop("SIGTERM");
  }

  async #perform(type: "key" | "pointer", actions: readonly object[]): Promise<void> {
    await this.#send("input.performActions", { context: this.#tab, actions: [{ type, id: type, actions }] });
  }

  #send<Result>(method: string, params: object): Promise<Result> {
    const response = Promise.withResolvers<unknown>();
    this.#pending.set(++this.#lastId, response);
    this.#socket.send(JSON.stringify({ id: this.#lastId, method, params }));
    return response.promise as Promise<Result>;
  }

  #receive(message: BidiMessage): void {
    if (message.type === "event") {
      const { level, text = "" } = message.params;
      if (level === "error") this.errors.push(text);
      return;
    }
    const response = this.#pending.get(message.id);
    this.#pending.delete(message.id);
    if (message.type === "success") response?.resolve(message.result);
    else response?.reject(new Error(`${message.error}: ${message.message}`));
  }
}
