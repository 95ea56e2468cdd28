// `keelson dev`: runs a three-member development cluster on this machine.
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Command } from "commander";
import { messageOf } from "../../../base/index.ts";
import { buildSiteIfStale } from "../../../platform/package/site/index.ts";
import { writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import {
  type ClusterPlan,
  DevCluster,
  describeIgnoredData,
  ignoreUserSignals,
  planCluster,
  portsFrom,
  prepareCluster,
} from "../../../server/dev/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { ConfigError, integer, listOf } from "../../flags.ts";
import { gettingStartedText } from "../getting-started.ts";

interface DevFlags {
  readonly dataDir: string;
  readonly basePort?: number;
  readonly ports?: readonly string[];
  readonly tls: boolean;
  readonly for?: number;
  readonly once?: boolean;
}

/** The command `keelson dev`. */
export function devCommand(): Command {
  return new Command("dev")
    .description(
      "Runs a three-member development cluster on 127.0.0.1, with one process per member. Members that exit are " +
        "restarted, unless you have removed them from the cluster.",
    )
    .argument("[flags...]", "keelson serve flags for every member, given after --, such as --election-timeout=500")
    .option("--data-dir <directory>", "directory for data and logs", ".keelson")
    .option(
      "--base-port <port>",
      "use client ports <port>, <port>+10 and <port>+20; each peer port is the client port plus 1",
      integer({ from: 1, to: 65_500 }),
    )
    .option(
      "--ports <ports>",
      "three comma-separated client ports; each peer port is the client port plus 1",
      listOf({ pattern: /^\d{1,5}$/, words: "ports" }),
    )
    .option("--tls", "enable mutual TLS for a new cluster, with certificates in <directory>/certs", false)
    .option("--for <seconds>", "stop this long after the cluster is ready", integer({ from: 0, to: 1e6 }))
    .option("--once", "stop as soon as the cluster is ready")
    .addHelpText("after", HELP)
    .action((extra: readonly string[], flags: DevFlags) => dev(flags, extra));
}

const HELP = `
The default client ports are 2379, 22379 and 32379. Press Ctrl-C to stop all members. Their data is kept for the next run.

Exit status: 0 stopped, 1 a member cannot start or --once was interrupted, 2 invalid flags, a port in use, or other data in the directory`;

async function dev(flags: DevFlags, extra: readonly string[]): Promise<void> {
  const [first] = extra;
  // npm consumes the flag in `npm start --base-port 4000`, and passes on only its value.
  if (first !== undefined && !first.startsWith("-"))
    writeStderr(
      `keelson dev: "${first}" is not a flag; with npm, put -- before the flags: npm start -- --base-port 4000\n`,
    );
  const plan = await planAndPrepareCluster(flags);
  ignoreUserSignals();
  if (flags.once === true) continueWhenOutputIsClosed();
  const signal = nextSignal();
  print(`starting three members on 127.0.0.1, data and logs in ${path.relative("", plan.directory) || "."}`);
  const cluster = startCluster(plan, extra);
  const outcome = await Promise.race([cluster.ready, signal, cluster.failed]);
  if (outcome === "ready") {
    print(`ready, ${leaderText(cluster)}\n\n${gettingStartedText(plan, cluster.members)}\n`);
    // Build the web UI in the background while the members serve clients.
    if (flags.once !== true) buildSiteIfStale().catch((error) => print(`cannot build the web UI: ${messageOf(error)}`));
    await Promise.race([signal, cluster.failed, ...stopAfter(flags)]);
  }
  if (flags.once === true && outcome !== "ready") process.exitCode = 1;
  print("stopping");
  await cluster.stop();
  print("stopped");
}

async function planAndPrepareCluster(flags: DevFlags): Promise<ClusterPlan> {
  const plan = planCluster(path.resolve(flags.dataDir), { askedPorts: requestedPorts(flags), hasTls: flags.tls });
  const ignoredData = describeIgnoredData(plan.directory);
  if (ignoredData !== undefined) writeStderr(`keelson dev: warning: ${ignoredData}\n`);
  await prepareCluster(plan);
  return plan;
}

function requestedPorts({ basePort, ports }: DevFlags): readonly number[] | undefined {
  if (basePort !== undefined && ports !== undefined)
    throw new ConfigError("--base-port and --ports are mutually exclusive");
  if (basePort !== undefined) return portsFrom(basePort);
  if (ports === undefined) return undefined;
  const numbers = ports.map(Number);
  if (numbers.length !== 3 || numbers.some((port) => port < 1 || port > 65_534))
    throw new ConfigError(`--ports is ${ports.join(",")}; allowed: three ports from 1 to 65534`);
  return numbers;
}

function stopAfter(flags: DevFlags): Promise<unknown>[] {
  const seconds = flags.once === true ? 0 : flags.for;
  // The timer must not keep the process alive after an earlier stop.
  return seconds === undefined ? [] : [delay(seconds * 1000, undefined, { ref: false })];
}

/**
 * Resolves on the first signal, for a graceful shutdown. A second signal exits immediately, and the members stop when
 * they detect that their parent has exited.
 */
function nextSignal(): Promise<string> {
  return new Promise((resolve) => {
    let received = 0;
    const handle = (): void => {
      if (received++ > 0) process.exit(130);
      resolve("signal");
    };
    process.on("SIGINT", handle);
    process.on("SIGTERM", handle);
    process.on("SIGHUP", handle);
  });
}

function startCluster(plan: ClusterPlan, extra: readonly string[]): DevCluster {
  const cluster = new DevCluster(plan, extra, {
    restarting: (name, exitDescription) => print(`${name} ${exitDescription}; restarting it`),
    readyAgain: (name) => print(`${name} is ready again`),
    removed: (name, remaining) => {
      print(`${name} was removed from the cluster, so it does not run; another --data-dir gives you a new cluster`);
      if (remaining > 0) return;
      writeStderr("keelson dev: no member is left to run\n");
      process.exitCode = 1;
    },
    leaderChanged: (term) => print(`${leaderText(cluster)} (term ${term})`),
    gaveUp: ({ name, logFile }, stderr) => {
      writeStderr(`keelson dev: ${name} cannot start: ${stderr || `see ${logFile}`}\n`);
      process.exitCode = 1;
    },
  });
  return cluster;
}

function leaderText({ leaderName }: DevCluster): string {
  return leaderName === undefined ? "no leader yet" : `${leaderName} is the leader`;
}

function print(text: string): void {
  writeStdout(`keelson dev: ${text}\n`);
}
