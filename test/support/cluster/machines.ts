// Machines as Linux namespaces. Each has its own addresses, loopback, /etc and /var, and a network connects them to
// each other only. They belong to a user namespace, so the test needs no privileges, and they disappear with their last
// process.
//
// A test either stays outside the network and runs scripts on the machines, or runs on the network's hub
// (`spawnOnHub`), where it can call them.
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { KEELSON } from "../repository.ts";
import { RunningProgram } from "../run-program.ts";
import { temporaryDirectory } from "../temporary-directory.ts";

const BIN = path.dirname(KEELSON);
const NEW_NETWORK = ["unshare", "--user", "--map-root-user", "--net"];

const NEW_HUB = "ip link add name hub up type bridge";

/**
 * Runs a command as the first process of a PID namespace: when it exits, the kernel kills all others. It is killed when
 * its parent exits. So nothing outlasts the test, even after `kill -9`.
 */
const CONTAINED = [
  ...["setpriv", "--pdeathsig", "KILL", ...NEW_NETWORK],
  ...["--mount", "--pid", "--mount-proc", "--fork", "--kill-child"],
];

const MACHINE_SETUP = `
ip link set lo up
mount -t tmpfs tmpfs /etc
mount -t tmpfs -o size=512m tmpfs /var
mkdir -p /etc/cron.hourly /etc/systemd/system /var/lib /var/backups
echo '127.0.0.1 localhost' >/etc/hosts`;

const ENVIRONMENT = {
  PATH: [BIN, process.env["PATH"], "/usr/sbin", "/sbin"].join(":"),
  // The defaults are too short for a busy machine.
  ETCDCTL_DIAL_TIMEOUT: "60s",
  ETCDCTL_COMMAND_TIMEOUT: "60s",
};

/** False if machines can be created here, else the reason to skip a test. */
export function skipWithoutNamespaces(): string | false {
  if (/^\/(etc|run|var)\//.test(KEELSON))
    return "needs a clone outside /etc, /run and /var, which the machines replace";
  const [program = "", ...words] = NEW_NETWORK;
  const probe = `${NEW_HUB} && ip link add name cable type veth\n${MACHINE_SETUP}\nkeelson --version`;
  const { status } = spawnSync(program, [...words, "--mount", "sh", "-ec", probe], { env: ENVIRONMENT });
  return status === 0 ? false : "needs Linux with user namespaces; on Debian: apt-get install util-linux iproute2";
}

/** Temporary files are in memory, and disappear with the namespaces as well. */
function onHub(script: string): readonly [string, readonly string[]] {
  const [program = "", ...words] = CONTAINED;
  const setup = `${MACHINE_SETUP}\n${NEW_HUB}\nmount -t tmpfs tmpfs /run\nexport TMPDIR=/run`;
  return [program, [...words, "sh", "-ec", `${setup}\n${script}`, "hub"]];
}

/**
 * Starts a Node program on the hub of a new network, with an IPC channel. It reaches that network with
 * `Network.fromHub`, and no other.
 */
export function spawnOnHub(file: string, ...parameters: readonly string[]): ChildProcess {
  const [program, words] = onHub('exec "$@"');
  return spawn(program, [...words, process.execPath, file, ...parameters], {
    env: { ...process.env, PATH: ENVIRONMENT.PATH, NODE_EXTRA_CA_CERTS: undefined }, // that file is usually in /etc
    stdio: ["ignore", "inherit", "inherit", "ipc"],
    detached: true, // a separate session gets its own share of CPU time
    serialization: "advanced",
  });
}

/** Runs a script on the hub of a new network. Returns the first line of stderr if it fails, and otherwise undefined. */
export function failureOnHub(script: string): string | undefined {
  const { status, error, stderr } = spawnSync(...onHub(script), { env: ENVIRONMENT, encoding: "utf8" });
  return status === 0 ? undefined : (error?.message ?? stderr.split("\n")[0]);
}

/** A shell for root in a set of namespaces. */
export interface Machine {
  /** The working directory, which the test can reach as well. */
  readonly directory: string;
  /** The command prefix that runs a program on this machine, without an intermediate process. */
  readonly prefix: readonly string[];
  /** Starts a script, which stops at the first command that fails. */
  start(script: string): RunningProgram;
  /** Resolves with the output of a script, and rejects if it fails. */
  run(script: string): Promise<string>;
}

/** The hub's interface that leads to the machine that was added with this address. */
export function cableOf(address: string): string {
  return `cable${address.split(".").at(-1)}`;
}

/** The network 10.0.0.0/24. */
export class Network implements AsyncDisposable {
  readonly #directory = temporaryDirectory();
  readonly #processes: RunningProgram[] = [];
  #hub: Promise<string> | undefined; // created with the first machine: a promise that is never awaited would reject unhandled
  #enterUser: readonly string[] = ["--preserve-credentials", "--user"]; // a process can't enter the namespace that it is in

  /** The network of a program that `spawnOnHub` started, and the hub as a machine. Throws in any other program. */
  static fromHub(): { readonly network: Network; readonly hub: Machine } {
    const isOnHub = process.pid === 1 && /^ *hub:/m.test(readFileSync("/proc/net/dev", "utf8"));
    assert.ok(isOnHub, "this program changes its network, so it runs only in the namespaces of spawnOnHub");
    const network = new Network();
    network.#hub = Promise.resolve(String(process.pid));
    network.#enterUser = [];
    return { network, hub: network.#machine("hub", []) };
  }

  async addMachine(address: string): Promise<Machine> {
    this.#hub ??= this.#hold(NEW_NETWORK, NEW_HUB);
    const hub = await this.#hub;
    const enter = (holder: string): readonly string[] => ["nsenter", "--target", holder, ...this.#enterUser, "--net"];
    const cable = cableOf(address);
    const setup = `${MACHINE_SETUP}
      ip link add name eth0 up type veth peer name ${cable} netns ${hub}
      ip address add ${address}/24 dev eth0
      nsenter --target ${hub} --net ip link set ${cable} master hub up`;
    const holder = await this.#hold([...enter(hub), "unshare", "--net", "--mount"], setup);
    return this.#machine(address, [...enter(holder), "--mount", `--wd=${path.join(this.#directory, address)}`]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((started) => started.stop("SIGKILL")));
  }

  #machine(name: string, prefix: readonly string[]): Machine {
    const directory = path.join(this.#directory, name);
    mkdirSync(directory);
    const start = (script: string): RunningProgram => this.#start(prefix, script);
    const run = async (script: string): Promise<string> => {
      const started = start(script);
      assert.equal(await started.ended(), 0, `on ${name}: ${script}\n${started.output}`);
      return started.output;
    };
    return { directory, prefix, start, run };
  }

  /** Creates namespaces, and resolves with the ID of a process that keeps them alive. */
  async #hold(prefix: readonly string[], setup: string): Promise<string> {
    const holder = this.#start(prefix, `${setup}\necho set up\nexec cat`);
    await holder.prints("set up");
    return String(holder.pid);
  }

  #start(prefix: readonly string[], script: string): RunningProgram {
    const [program = "", ...words] = [...prefix, "sh", "-ec", `exec 2>&1\n${script}`]; // one stream keeps the order of both
    const started = new RunningProgram(program, words, { cwd: this.#directory, env: ENVIRONMENT, inheritsEnv: false });
    this.#processes.push(started);
    return started;
  }
}
