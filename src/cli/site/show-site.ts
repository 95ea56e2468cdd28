// Opens the pages for the user: serves them, prints the address, and starts the browser.
import { spawn } from "node:child_process";
import { writeStderr } from "../../platform/terminal/index.ts";
import { type SiteOptions, serveSite } from "./server.ts";

/** Serves a page until the process is interrupted. Always prints the URL, and opens the browser if `open` is true. */
export async function showSite({ open, ...options }: SiteOptions & { readonly open: boolean }): Promise<void> {
  const { url } = await serveSite(options);
  writeStderr(`keelson: open ${url}\nkeelson: serving on this machine only; stop with Ctrl-C\n`);
  if (open) openBrowser(url);
}

/** Opens the user's browser if there is a display. Without a display, xdg-open would take over the terminal. */
function openBrowser(url: string): void {
  const program = { darwin: "open", win32: "explorer.exe" }[process.platform as string] ?? "xdg-open";
  const { DISPLAY, WAYLAND_DISPLAY } = process.env;
  if (program === "xdg-open" && !DISPLAY && !WAYLAND_DISPLAY) return;
  const browser = spawn(program, [url], { stdio: "ignore", detached: true });
  // Ignore a missing launcher, because the URL has already been printed.
  browser.on("error", () => {}).unref();
}
