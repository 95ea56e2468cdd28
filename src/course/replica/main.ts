// 3700kvstore <port> <id> <others...>: the process around one course replica: a UDP socket, a timer and a log.
import { createSocket, type Socket } from "node:dgram";
import { flushCompileCache } from "node:module";
import { isAddress, type JsonObject } from "../protocol.ts";
import { CourseReplica } from "./course-replica.ts";
import { DebugLog } from "./debug-log.ts";
import { courseSettings } from "./settings.ts";
import { StateFile, StateFileError } from "./state-file.ts";
import { machineClockMs, Ticks } from "./ticks.ts";

const usage = "usage: 3700kvstore <UDP port> <own id> <other id> [<other id> ...]";
const howToRun =
  "A simulator starts the replicas and relays their messages: use `./run configs/simple-1.json` to run a test, or " +
  "`keelson course shell` to send requests by hand.";

/** The replica exits when its simulator's port has been closed for this long, ms. */
const orphanedMs = 3_000;

interface Arguments {
  readonly port: number;
  readonly id: string;
  readonly others: readonly string[];
}

main();

function main(): void {
  const argsOrError = parseArguments(process.argv.slice(2));
  if (typeof argsOrError === "string") fail(argsOrError);
  const { port, id, others } = argsOrError;
  try {
    run({ port, id, others });
  } catch (error) {
    if (error instanceof StateFileError) fail(error.message);
    throw error;
  }
}

function run({ port, id, others }: Arguments): void {
  const { KEELSON_STATE_DIR, KEELSON_REPLICA_LOG, KEELSON_TRACE, KEELSON_SEED } = process.env;
  const log = new DebugLog({ id, place: KEELSON_REPLICA_LOG, traces: KEELSON_TRACE !== undefined });
  const stateFile = KEELSON_STATE_DIR === undefined ? undefined : new StateFile(KEELSON_STATE_DIR);
  const replica = new CourseReplica({
    id,
    others,
    seed: KEELSON_SEED ?? String(process.pid),
    now: machineClockMs(),
    log: (event) => log.write(event),
    ...(stateFile && { restored: stateFile.restored, persist: (changes) => stateFile.save(changes) }),
  });
  const socket = createSocket("udp4");
  const checkSendError = exitWithSimulator(socket, port);
  const flush = () => {
    for (const datagram of replica.takeMessages()) socket.send(JSON.stringify(datagram), checkSendError);
    log.observe(replica.raft);
  };
  const ticks = new Ticks(replica, flush);
  socket.on("message", (datagram) => {
    const message = parse(datagram);
    if (message === undefined) return;
    replica.receive(message, machineClockMs());
    flush();
    ticks.reschedule();
  });
  socket.bind(0, "127.0.0.1", () => {
    // A connected socket sends without a name lookup, and hears only the simulator.
    socket.connect(port, "127.0.0.1", () => {
      replica.start(machineClockMs());
      flush();
      // Node saves its compile cache on exit, but not when a signal kills it. Saving the cache now cuts the next
      // startup from about 100 ms to 30 ms.
      flushCompileCache();
      ticks.reschedule();
    });
  });
}

/**
 * Makes the process exit if the simulator has exited without killing its replicas. The kernel reports ECONNREFUSED on
 * the next use of the socket, which is either a read (an "error" event) or a send. So pass the returned function as the
 * callback of every send.
 *
 * If even the hello is refused, a user has started the replica by hand, so the replica explains what is missing.
 */
function exitWithSimulator(socket: Socket, port: number): (error: NodeJS.ErrnoException | null) => void {
  const startedAt = machineClockMs();
  let hasReceived = false;
  let refusedSince: number | undefined;
  const checkSendError = (error: NodeJS.ErrnoException | null) => {
    if (error?.code !== "ECONNREFUSED") return;
    refusedSince ??= machineClockMs();
    if (machineClockMs() - refusedSince <= orphanedMs) return;
    // During its quiet period, a replica that has received nothing sends only its hello.
    const wasHelloRefused = !hasReceived && refusedSince - startedAt < courseSettings.quietMs / 2;
    if (wasHelloRefused) fail(`no simulator is listening on UDP port ${port}. ${howToRun}`);
    process.exit(0);
  };
  socket.on("message", () => {
    hasReceived = true;
    refusedSince = undefined;
  });
  socket.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "ECONNREFUSED") fail(`the UDP socket failed: ${error.message}`);
    checkSendError(error);
  });
  return checkSendError;
}

/** Returns the parsed arguments, or an error message. */
function parseArguments([port, id, ...others]: readonly string[]): Arguments | string {
  if (port === undefined || id === undefined || others.length === 0) return `${usage}\n${howToRun}`;
  const number = Number(port);
  if (!Number.isInteger(number) || number < 1 || number > 65_535) {
    return `port "${port}" is not a UDP port (1 to 65535); ${usage}`;
  }
  const ids = [id, ...others];
  const malformed = ids.find((candidate) => !isAddress(candidate));
  if (malformed !== undefined) return `id "${malformed}" is not four hex digits; ${usage}`;
  if (new Set(ids).size !== ids.length) return `the ids ${ids.join(" ")} contain a duplicate; ${usage}`;
  return { port: number, id, others };
}

function parse(datagram: Buffer): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(datagram.toString("utf8"));
    return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as JsonObject) : undefined;
  } catch {
    return undefined;
  }
}

function fail(message: string): never {
  process.stderr.write(`3700kvstore: ${message}\n`);
  process.exit(2);
}
