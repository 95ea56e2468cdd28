// An application with an embedded member. Its arguments are a `keelson serve` command line, so that the cluster harness
// can start it in place of a server. It exits if its member fails.
//
// The peer URL is otherwise unused, so the application serves HTTP on it. A request names a file. The application then
// uses its own client, saves a backup to that file, and responds with its problems.
import http from "node:http";
import path from "node:path";
import { loadEntryPoint } from "../library.ts";
import { problemsOf } from "../outcome.ts";

const [launcher = "", ...flags] = process.argv.slice(2);
const flag = (name: string): string => flags[flags.lastIndexOf(`--${name}`) + 1] ?? "";

const { open } = await loadEntryPoint(path.join(launcher, "..", ".."), "keelson/embedded");
const opening = open({ dir: flag("data-dir"), flags: { "listen-client-urls": flag("listen-client-urls") } });

// The member serves other clients before `open` resolves, so these two must be ready by then.
process.on("SIGTERM", async () => {
  await (await opening).stop();
  process.exit(0);
});
const server = http.createServer(async (request, response) => {
  const problems = await problemsOf(async () => {
    const db = await opening;
    await db.lock("application", () => db.increment("runs"));
    await db.backup(decodeURI(request.url ?? ""));
  });
  response.end(JSON.stringify(problems));
});
server.listen(Number(new URL(flag("listen-peer-urls")).port), "127.0.0.1");

const { failed } = await opening;
failed.addEventListener("abort", () => {
  console.error(String(failed.reason));
  process.exit(1);
});
