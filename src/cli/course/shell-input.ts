// The input of `keelson course shell`: a prompt with line editing on a terminal, and otherwise plain lines.
import { clearLine, createInterface, cursorTo, type Interface } from "node:readline";
import { InputError, textLines } from "../../platform/input/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { ConfigError } from "../flags.ts";

/** Reads commands from standard input. */
export class ShellInput {
  /** The line editor, while it shows the prompt. */
  #prompting: Interface | undefined;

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

  /** Prints a message to stderr without disturbing the line that the user is typing. */
  printAbovePrompt(text: string): void {
    if (this.#prompting?.terminal) {
      cursorTo(promptStream(), 0);
      clearLine(promptStream(), 0);
    }
    writeStderr(`${text}\n`);
    this.#prompting?.prompt(true);
  }

  async *#typedLines(): AsyncGenerator<string, void> {
    const editor = createInterface({ input: process.stdin, output: promptStream(), historySize: 500 });
    let isClosed = false;
    const prompt = () => {
      if (isClosed) return;
      this.#prompting = editor;
      editor.prompt(true);
    };
    editor.on("close", () => {
      isClosed = true;
      if (this.#prompting !== undefined) promptStream().write("\n");
      this.#prompting = undefined;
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
        this.#prompting = undefined;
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
