// The input of `keelson course shell`: a prompt with line editing on a terminal, and otherwise plain lines.
import { clearScreenDown, createInterface, cursorTo, type Interface, moveCursor } from "node:readline";
import { InputError, textLines } from "../../platform/input/index.ts";
import { ConfigError } from "../flags.ts";

/** Reads commands from standard input. */
export class ShellInput {
  /** The line editor, while it is open. It also echoes text that is pasted or typed while a command runs. */
  #editor: Interface | undefined;
  #isPrompting = false;

  /** Yields lines until the input ends. Throws ConfigError if piped input is not text. */
  async *lines(): AsyncGenerator<string, void> {
    if (process.stdin.isTTY) return yield* this.#typedLines();
    try {
      // As on a terminal, a carriage return also ends a command.
      for await (const line of textLines(process.stdin)) yield* line.split("\r");
    } catch (error) {
      if (error instanceof InputError) throw new ConfigError(`cannot read standard input: ${error.message}`);
      throw error;
    }
  }

  /** Calls `print`, which must write whole lines, without disturbing the line that the user is typing. */
  printAbovePrompt(print: () => void): void {
    const editor = this.#editor;
    if (editor === undefined) return print();
    const stream = promptStream();
    const isTyping = this.#isPrompting || editor.line !== "";
    if (editor.terminal && process.env["TERM"] !== "dumb") {
      // A long line wraps. After a redraw, the editor knows the cursor's row, and moves up that far for the next redraw.
      const { rows } = editor.getCursorPos();
      if (rows > 0) editor.prompt(true);
      moveCursor(stream, 0, -rows);
      cursorTo(stream, 0);
      clearScreenDown(stream);
      print();
      stream.write("\n".repeat(rows));
    } else {
      if (isTyping) stream.write("\n");
      print();
    }
    if (isTyping) editor.prompt(true);
  }

  async *#typedLines(): AsyncGenerator<string, void> {
    const editor = createInterface({ input: process.stdin, output: promptStream(), historySize: 500 });
    this.#editor = editor;
    const prompt = () => {
      if (this.#editor === undefined) return;
      this.#isPrompting = true;
      editor.prompt(true);
    };
    editor.on("close", () => {
      this.#editor = undefined;
      if (this.#isPrompting) promptStream().write("\n");
    });
    // In raw mode, Ctrl-C arrives as a key instead of a signal.
    editor.on("SIGINT", () => {
      process.stdin.setRawMode(false);
      process.kill(process.pid, "SIGINT");
    });
    // Readline leaves its input paused after Ctrl-Z.
    editor.on("SIGCONT", () => editor.resume());
    try {
      prompt();
      for await (const line of editor) {
        this.#isPrompting = false;
        yield line;
        prompt();
      }
    } finally {
      editor.close();
    }
  }
}

/** Keeps the prompt on the terminal if the results are redirected. */
function promptStream(): NodeJS.WriteStream {
  return process.stdout.isTTY ? process.stdout : process.stderr;
}
