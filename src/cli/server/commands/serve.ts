// The command `keelson serve`: runs one member of a cluster.
import { Command } from "commander";
import { writeStdout } from "../../../platform/terminal/index.ts";
import { ETCD_VERSION, eventsToParent, flagsHelp, loadConfig, ownerGone, runServer } from "../../../server/index.ts";
import { manualPage, packageVersion } from "../../package.ts";

/** The command `keelson serve`. Its flags are etcd's, in etcd's syntax: commander passes them on as they are. */
export function serveCommand(): Command {
  return new Command("serve")
    .description("Runs a member of a cluster, until it gets SIGTERM or SIGINT. The flags are those of etcd.")
    .usage("[flags]")
    .argument("[flags...]", "see below")
    .allowUnknownOption()
    .addHelpText("after", HELP)
    .action((_: readonly string[], __: unknown, { args }: Command) =>
      args.some((word) => /^--?version$/.test(word)) ? printVersions() : serve(args),
    );
}

/** As `etcd --version`, from which scripts read the version. */
function printVersions(): void {
  writeStdout(`etcd Version: ${ETCD_VERSION}\nKeelson Version: ${packageVersion()}\n`);
}

const HELP = `
${flagsHelp()}

--version prints the version of Keelson, and that of etcd with which it is compatible.
Each flag can also be set by an environment variable (--data-dir: ETCD_DATA_DIR) or by a key in the file given by --config-file.
Flags override variables, and variables override the file.

Examples:
  keelson serve                                             one member, http://localhost:2379, data in default.etcd
  keelson serve --name a --data-dir /var/lib/keelson --config-file member.yaml

Exit status:
  0         stopped cleanly, or removed from the cluster
  1         fatal error; the last log line has the reason
  2         invalid settings, an unusable data directory, or an address that is in use or not on this machine
  130, 143  stopped immediately by a second SIGINT or SIGTERM

More: ${manualPage("operate/operating")}`;

async function serve(words: readonly string[]): Promise<void> {
  const { config, warnings } = loadConfig(words, process.env);
  const events = eventsToParent();
  const status = await runServer(config, { warnings, version: packageVersion(), events, ownerGone: ownerGone() });
  // Everything is on disk. An open connection attempt or a timer must not keep the process alive.
  process.exit(status);
}
