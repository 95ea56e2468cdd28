// Builds the image from deploy/Containerfile, and runs containers from it without a container engine.
//
// A container has its own mount, PID and IPC namespaces, a read-only root, no capabilities, and no way to gain any. It
// has no seccomp filter. It is killed when the test's process exits.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { chownSync, globSync, mkdirSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import * as z from "zod";
import { ROOT } from "../support/repository.ts";
import { type Outcome, RunningProgram, runProgram } from "../support/run-program.ts";
import { findProgram, skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const CACHE = path.join(ROOT, "node_modules", ".cache", "image");
const BUILDER = path.join(import.meta.dirname, "build-image.ts");
const BUILD_TIMEOUT_MS = 280_000;

export interface User {
  readonly uid: number;
  readonly gid: number;
}

export interface ImageConfig {
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly user: User;
  readonly workingDirectory: string;
}

export interface Mount {
  /** A file or directory of this machine. Without it, the mount is an empty tmpfs that every user may write to. */
  readonly source?: string;
  readonly target: string;
  readonly readOnly?: boolean;
}

export interface ContainerOptions {
  /** Replaces the image's entrypoint and its cmd, as `command` does in Kubernetes. */
  readonly entrypoint?: readonly string[] | undefined;
  /** Replaces the image's cmd. */
  readonly args?: readonly string[] | undefined;
  /** Environment variables in addition to the image's. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly user?: User | undefined;
  readonly workingDirectory?: string | undefined;
  /** Mounted in this order. Nothing else is writable, not even /tmp. */
  readonly mounts?: readonly Mount[] | undefined;
  /** The file of a network namespace, such as /proc/PID/ns/net. Default: a new one that has only loopback. */
  readonly network?: string | undefined;
  readonly hostname?: string | undefined;
  /** The directory of a cgroup to run in. */
  readonly cgroup?: string | undefined;
}

/** The `skip` option of a test: false if the image can be built and run here, else the reason. */
export function skipWithoutImage(): string | false {
  const probe = ["--mount", "--pid", "--net", "--fork", "unshare", "--user", "true"];
  const isPrivileged = process.getuid?.() === 0 && spawnSync("unshare", probe).status === 0;
  if (!isPrivileged) return "needs root on Linux, and the right to create namespaces";
  return skipWithout("buildah", "ip", "dpkg");
}

let building: Promise<Image> | undefined;

/**
 * Builds the image, unless one was built from the same sources. Test files that run at the same time wait for one
 * build. With KEELSON_IMAGE_TAG, the image is built once per value, whatever changes afterwards.
 */
export function buildImage(): Promise<Image> {
  building ??= build();
  return building;
}

async function build(): Promise<Image> {
  mkdirSync(CACHE, { recursive: true });
  const directory = path.join(CACHE, "builds", process.env["KEELSON_IMAGE_TAG"] || digestOfSources());
  const words = [path.join(CACHE, "lock"), process.execPath, BUILDER, directory];
  const { status, stderr } = await runProgram("flock", words, { timeoutMs: BUILD_TIMEOUT_MS });
  assert.equal(status, 0, `cannot build the image:\n${stderr}`);
  assert.doesNotMatch(stderr, /\[WARNING\]/, `the bundler warns:\n${stderr}`);
  return new Image(directory);
}

/** Hashes everything that the Containerfile copies from the repository, and the build scripts. */
function digestOfSources(): string {
  const containerfile = path.join(ROOT, "deploy", "Containerfile");
  const copies = readFileSync(containerfile, "utf8").matchAll(/^COPY (?!--from)(.*) \S+$/gm);
  const sources = [...copies].flatMap(([, names = ""]) => names.split(" ").flatMap((name) => [name, `${name}/**`]));
  const hash = createHash("sha256").update(process.version);
  for (const name of [containerfile, BUILDER, ".dockerignore", ...globSync(sources, { cwd: ROOT }).sort()]) {
    const file = path.resolve(ROOT, name);
    if (statSync(file).isFile()) hash.update(`\0${name}\0`).update(readFileSync(file));
  }
  return hash.digest("hex").slice(0, 16);
}

const descriptionSchema = z.object({
  layers: z.array(z.object({ size: z.number() })),
  config: z.object({
    Entrypoint: z.array(z.string()),
    Cmd: z.array(z.string()),
    Env: z.array(z.string()),
    User: z.string().regex(/^\d+:\d+$/),
    WorkingDir: z.string(),
  }),
});

export class Image {
  /** The unpacked file system, which all tests share. Don't change it. */
  readonly root: string;
  readonly config: ImageConfig;
  /** The size of its layers, compressed with gzip. */
  readonly compressedBytes: number;

  constructor(directory: string) {
    const description: unknown = JSON.parse(readFileSync(path.join(directory, "image.json"), "utf8"));
    const { layers, config } = descriptionSchema.parse(description);
    const [uid = 0, gid = 0] = config.User.split(":").map(Number);
    this.root = path.join(directory, "root");
    this.compressedBytes = layers.reduce((sum, { size }) => sum + size, 0);
    this.config = {
      entrypoint: config.Entrypoint,
      cmd: config.Cmd,
      env: Object.fromEntries(config.Env.map((variable) => variable.split(/=(.*)/s, 2))),
      user: { uid, gid },
      workingDirectory: config.WorkingDir,
    };
  }

  /** A new temporary directory that belongs to the image's user. */
  newVolume(): string {
    const volume = temporaryDirectory("keelson-volume-");
    chownSync(volume, this.config.user.uid, this.config.user.gid);
    return volume;
  }

  start(options: ContainerOptions = {}): Container {
    const [program, ...words] = this.command(options);
    return new Container(program, words);
  }

  /** Runs a container with empty input until it exits. */
  run(options: ContainerOptions = {}): Promise<Outcome> {
    const [program, ...words] = this.command(options);
    return runProgram(program, words, { input: "" });
  }

  /**
   * Returns the command line that runs a container. The process exits with the container's status, and SIGKILL kills
   * both. Other signals must be sent to its only child, the container's PID 1, as `Container` does.
   */
  command(options: ContainerOptions = {}): readonly [string, ...string[]] {
    const { config } = this;
    const { network, user = config.user, workingDirectory = config.workingDirectory, hostname = "container" } = options;
    const args = options.args ?? (options.entrypoint === undefined ? config.cmd : []);
    const env = Object.entries({ ...config.env, ...options.env }).map(([name, value]) => `${name}=${value}`);
    return [
      "setpriv",
      "--pdeathsig=KILL",
      ...(network === undefined ? ["unshare", "--net"] : ["nsenter", `--net=${network}`]),
      ...["unshare", "--mount", "--pid", "--ipc", "--uts", "--fork", "--kill-child"],
      ...["sh", "-ec", this.#setupScript(options), hostname],
      // Changing the user clears the parent-death signal that --kill-child has set.
      ...["setpriv", `--reuid=${user.uid}`, `--regid=${user.gid}`, "--clear-groups", "--no-new-privs"],
      "--pdeathsig=KILL",
      ...["env", "--ignore-environment", ...env],
      // The image has no program that drops privileges, so the root is changed after that. A user namespace permits it,
      // until the next exec.
      ...[findProgram("unshare") ?? "unshare", "--map-current-user", "--root=.", `--wd=${workingDirectory}`],
      ...(options.entrypoint ?? config.entrypoint),
      ...args,
    ];
  }

  /**
   * Returns a script that mounts the container's root, enters it, and executes its arguments. An overlay holds the
   * mount points that the image lacks.
   */
  #setupScript({ mounts = [], network, cgroup }: ContainerOptions): string {
    const devices = ["null", "zero", "random", "urandom"].map((name) => `/dev/${name}`);
    const ofCgroup = cgroup === undefined ? [] : [{ source: cgroup, target: cgroup, readOnly: true }];
    return [
      ...(network === undefined ? ["ip link set lo up"] : []),
      'echo "$0" >/proc/sys/kernel/hostname',
      `cd ${quoted(this.root)}`,
      "mount -t tmpfs tmpfs ../mount",
      "mkdir ../mount/upper ../mount/work ../mount/root",
      "mount -t overlay overlay -o lowerdir=.,upperdir=../mount/upper,workdir=../mount/work ../mount/root",
      "cd ../mount/root",
      "mkdir -p proc dev && mount -t proc proc proc",
      ...[...devices.map((device) => ({ source: device, target: device })), ...ofCgroup, ...mounts].map(mountScript),
      "mount -o remount,bind,ro .",
      ...(cgroup === undefined ? [] : [`echo 0 >${quoted(path.join(cgroup, "cgroup.procs"))}`]),
      'exec "$@"',
    ].join("\n");
  }
}

/** A running container. `kill` and `stop` signal its PID 1, as an engine does. */
export class Container extends RunningProgram {
  override kill(signal: NodeJS.Signals = "SIGKILL"): void {
    try {
      const child = Number.parseInt(readFileSync(`/proc/${this.pid}/task/${this.pid}/children`, "utf8"), 10);
      if (!this.hasEnded) process.kill(child, signal);
    } catch {
      super.kill("SIGKILL"); // PID 1 has exited, or hasn't been created yet
    }
  }
}

function mountScript({ source, target, readOnly = false }: Mount): string {
  const point = quoted(`.${target}`);
  if (source === undefined) return `mkdir -p ${point} && mount -t tmpfs -o mode=1777 tmpfs ${point}`;
  const create = statSync(source).isDirectory() ? `mkdir -p ${point}` : `install -D /dev/null ${point}`;
  return `[ -e ${point} ] || ${create}\nmount --bind ${readOnly ? "-o ro " : ""}${quoted(source)} ${point}`;
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
