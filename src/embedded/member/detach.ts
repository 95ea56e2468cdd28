// An intermediate process that starts Node with the given arguments and exits immediately (a double fork). This takes a
// shared member out of the application's process tree, all of which pm2 and nodemon would signal. A shell would start
// faster, but some container images have no shell.
import { spawn } from "node:child_process";

spawn(process.execPath, process.argv.slice(2), { detached: true, stdio: "inherit" }).unref();
