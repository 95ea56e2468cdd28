// A program that starts Node with its arguments, and exits. So a shared member is no program's descendant: pm2 and
// nodemon signal whole process trees. A shell would be quicker, but some images have none.
import { spawn } from "node:child_process";

spawn(process.execPath, process.argv.slice(2), { detached: true, stdio: "inherit" }).unref();
