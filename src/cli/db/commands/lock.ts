// `keelson lock`: holds a lock, alone or while a program runs.
import { type Command, Option } from "commander";
import { type KeptLease, Lock } from "../../../client/index.ts";
import { type ClusterConnection, firstInQueue, LinkedAbort, within } from "../../../client/internal/index.ts";
import { ConfigError, integer } from "../../flags.ts";
import { manualPage } from "../../package.ts";
import { runJob } from "../job.ts";
import { CommandFailure, DatabaseCommand } from "../session.ts";
import { holdWithLease, printKeyAndWait } from "../session-lease.ts";
import { duration } from "../units.ts";

interface LockFlags {
  readonly ttl: number;
  readonly wait: boolean;
  /** In milliseconds. */
  readonly timeout?: number;
  /** In milliseconds. */
  readonly gracePeriod: number;
}

interface Waiter {
  readonly name: string;
  readonly lease: KeptLease;
  readonly signal: AbortSignal;
}

class LockBusy extends CommandFailure {
  /** EX_TEMPFAIL of sysexits.h. */
  override readonly exitStatus = 75;

  constructor(name: string) {
    super(`the lock ${name} is busy: another client holds it`);
  }
}

const RECHECK_INTERVAL_MS = 50;
const DEFAULT_GRACE_PERIOD = "30s";
/** Flags that may be meant for the program. Scripts written for etcdctl put the other flags last on purpose. */
const AMBIGUOUS_FLAGS = ["--no-wait", "--timeout", "--grace-period"];

const HELP = `
Examples:
  keelson lock backup                      prints the lock's key when acquired
  keelson lock backup -- tar -cf b.tar .   holds the lock while tar runs
  keelson lock backup --no-wait -- ./job   skips the job if the lock is busy

The program receives the lock's key and revision in the environment variables
ETCD_LOCK_KEY and ETCD_LOCK_REV.

After SIGINT, SIGTERM or SIGHUP, keelson sends SIGTERM to the program, and to each
descendant when its parent has exited or --grace-period has passed. The lock is
released when they have all exited. If the lock is lost or keelson is killed, they all
receive SIGTERM without a grace period. If keelson is killed or cannot reach the
cluster, the lock expires after --ttl seconds.

Cleanup commands that start after the signal, as in a shell's trap, may outlast the
grace period unless the lock is lost. A shell runs a trap only after its foreground
command has exited, so use --grace-period 0 for a script that waits for a server.
keelson never sends SIGKILL. A second signal makes it print the IDs of the remaining
processes. The program shares keelson's terminal, so Ctrl-C reaches it directly.

--timeout limits only the wait for another holder, so a short timeout still acquires
a free lock. Without a program, a signal releases the lock, and the exit status is 0.

Exit status: the program's exit status; 75 the lock is busy (--no-wait, --timeout);
1 the program did not run for another reason, or the lock was lost
Documentation: ${manualPage("use/shell-scripts")}`;

export function lockCommand(): Command {
  return new DatabaseCommand("lock")
    .description("Acquires a distributed lock, and holds the lock until the given program exits or you press Ctrl-C.")
    .usage("[options] <name> [-- program args...]")
    .argument("<name>", "name of the lock")
    .argument("[program...]", "program to run while holding the lock, and its arguments")
    .option(
      "--ttl <seconds>",
      "time after which the lock expires if its holder stops renewing it",
      integer({ from: 1, to: 9_000_000_000 }),
      10,
    )
    .option("--no-wait", "exit with status 75 if the lock is busy")
    .addOption(
      new Option("--timeout <time>", "exit with status 75 if the lock is still busy after this time, such as 30s")
        .argParser(duration)
        .conflicts("wait"),
    )
    .addOption(
      new Option("--grace-period <time>", "time for the program to stop its descendants; 0 signals them immediately")
        .argParser(duration)
        .default(duration(DEFAULT_GRACE_PERIOD), DEFAULT_GRACE_PERIOD),
    )
    .addHelpText("after", HELP)
    .hook("preAction", rejectFlagsAfterProgram)
    .sessionAction((session, name: string, program: readonly string[], flags: LockFlags) => {
      const timeoutMs = flags.wait ? flags.timeout : 0;
      return holdWithLease(session, {
        subject: "lock",
        ttlSeconds: flags.ttl,
        acquire: (lease, signal) => acquire(session.connection, { name, lease, signal }, timeoutMs),
        hold: async (lock, ended, lockLost) => {
          if (program.length === 0) return printKeyAndWait(session, lock.key, ended);
          const environment = { ETCD_LOCK_KEY: lock.key, ETCD_LOCK_REV: String(lock.header.revision) };
          process.exitCode = await runJob(program, {
            environment,
            signal: ended,
            gracePeriodMs: flags.gracePeriod,
            lockLost,
          });
        },
      });
    });
}

/**
 * Throws ConfigError for a missing `--`. In `keelson lock job tool --timeout 5m`, keelson would consume the flag, and
 * the program would never receive it.
 */
function rejectFlagsAfterProgram({ parent, options }: Command): void {
  const words = parent?.args.slice(1) ?? [];
  let operands = 0; // the lock's name, the program, and its arguments
  for (let index = 0; index < words.length && words[index] !== "--"; index++) {
    const word = words[index] ?? "";
    const [flag = ""] = word.split("=");
    if (!word.startsWith("-")) operands++;
    else if (operands >= 2 && AMBIGUOUS_FLAGS.includes(flag))
      throw new ConfigError(
        `${flag} follows the program, so it may be meant for either; put the flags of keelson lock first, then --, then the program`,
      );
    const takesValue = options.some(({ long, short, required }) => required && (word === long || word === short));
    if (takesValue) index++;
  }
}

/** Throws LockBusy if another client holds the lock after `timeoutMs`. */
async function acquire(connection: ClusterConnection, waiter: Waiter, timeoutMs: number | undefined): Promise<Lock> {
  if (timeoutMs === undefined) return Lock.acquire(connection, waiter);
  if (timeoutMs === 0) {
    const lock = await Lock.tryAcquire(connection, waiter);
    if (lock === undefined) throw new LockBusy(waiter.name);
    return lock;
  }
  using wait = new LinkedAbort([waiter.signal]);
  const timedWaiter = { ...waiter, signal: wait.signal };
  rejectIfBusyAfter(connection, timedWaiter, timeoutMs).catch((error: unknown) => wait.abort(error));
  return await Lock.acquire(connection, timedWaiter);
}

/**
 * An elapsed timeout doesn't prove that the lock is busy: the request for a free lock may still be in flight, or the
 * cluster may be down. So this reads the holder, and rejects with LockBusy or with the error of that read.
 */
async function rejectIfBusyAfter(
  connection: ClusterConnection,
  { name, lease, signal }: Waiter,
  timeoutMs: number,
): Promise<void> {
  for (let delayMs = timeoutMs; ; delayMs = RECHECK_INTERVAL_MS) {
    await within(undefined, { timeMs: performance.now() + delayMs, signals: [signal] });
    if (signal.aborted) return;
    const { kv: holder } = await firstInQueue(connection, name, { signal });
    if (holder !== undefined && holder.lease !== lease.id) throw new LockBusy(name);
  }
}
