// The system's programs that tests need: their paths, and the reason to skip a test if one is missing.
import { spawnSync } from "node:child_process";
import { existsSync, globSync } from "node:fs";
import path from "node:path";

const INSTALL_KUBERNETES = "micromamba create -p /opt/k8s -c conda-forge kubernetes-server=1.34.3";
const INSTALL_DEPLOY_TOOLS = "micromamba create -p /opt/deploy-tools -c conda-forge kubernetes-helm docker-compose";
const INSTALL_S3_TOOLS = "micromamba create -p /opt/s3-tools -c conda-forge rclone seaweedfs";
const INSTALL_LINTERS = "micromamba create -p /opt/linters -c conda-forge actionlint shellcheck";

/** Where .ci/install puts the programs that Debian lacks. */
const CONDA_FOLDERS = ["/opt/k8s/bin", "/opt/deploy-tools/bin", "/opt/s3-tools/bin", "/opt/linters/bin"];

const INSTALL_COMMANDS: Readonly<Record<string, string>> = {
  actionlint: INSTALL_LINTERS,
  shellcheck: INSTALL_LINTERS,
  buildah: "apt-get install buildah netavark",
  "docker-compose": INSTALL_DEPLOY_TOOLS,
  helm: INSTALL_DEPLOY_TOOLS,
  "kube-apiserver": INSTALL_KUBERNETES,
  "kube-controller-manager": INSTALL_KUBERNETES,
  "kube-scheduler": INSTALL_KUBERNETES,
  kubectl: INSTALL_KUBERNETES,
  "mkfs.btrfs": "apt-get install btrfs-progs",
  promtool: "apt-get install prometheus",
  rclone: INSTALL_S3_TOOLS,
  weed: INSTALL_S3_TOOLS,
  sqlite3: "apt-get install sqlite3",
  strace: "apt-get install strace",
  "systemd-analyze": "apt-get install systemd",
  etcd: "apt-get install etcd-server",
  etcdctl: "apt-get install etcd-client",
  curl: "apt-get install curl",
  "firefox-esr": "apt-get install firefox-esr",
  go: "apt-get install golang-go",
  haproxy: "apt-get install haproxy",
  nginx: "apt-get install nginx",
  patroni: "apt-get install patroni",
  patronictl: "apt-get install patroni",
  python3: "apt-get install python3-etcd3",
  "redis-server": "apt-get install redis-server",
};

/** Where Debian installs Go libraries. */
export const DEBIAN_GOPATH = "/usr/share/gocode";

/** Like skipWithout, for Go and Debian's sources of etcd's client. */
export function skipWithoutGoClient(): string | false {
  const client = `${DEBIAN_GOPATH}/src/go.etcd.io/etcd/clientv3`;
  if (!existsSync(client)) return `${client} not found; on Debian 12: apt-get install golang-etcd-server-dev`;
  return skipWithout("go");
}

/** Where .ci/from-testing etcd-3.5 puts the programs of etcd 3.5, separately from the older etcd on the PATH. */
export const ETCD_35 = "/opt/etcd-3.5/usr/bin";

/** Like skipWithout, for the programs in ETCD_35. */
export function skipWithoutEtcd35(): string | false {
  return !existsSync(ETCD_35) && `${ETCD_35} not found; on Debian: .ci/from-testing etcd-3.5`;
}

/** The version of the etcd in a directory or on the PATH, such as 3.4.23. */
export function etcdVersion(directory = ""): string {
  const { stdout } = spawnSync(path.join(directory, "etcd"), ["--version"], { encoding: "utf8" });
  return /^etcd Version: (\S+)/.exec(stdout)?.[1] ?? "unknown";
}

/** The system's own Python, which has Debian's packages. The first one on the PATH may not. */
export const PYTHON = existsSync("/usr/bin/python3") ? "/usr/bin/python3" : "python3";

/** The folder of PostgreSQL's programs, the newest version's; undefined when it is not installed. */
export function postgresPrograms(): string | undefined {
  return globSync("/usr/lib/postgresql/*/bin/initdb")
    .map((file) => path.dirname(file))
    .sort((left, right) => left.localeCompare(right, "en", { numeric: true }))
    .at(-1);
}

/**
 * The `skip` option of a test: false if all programs are installed, else the missing ones and the commands that install
 * them.
 */
export function skipWithout(...programs: readonly string[]): string | false {
  const missing = programs.filter((program) => findProgram(program) === undefined);
  if (missing.length === 0) return false;
  const how = [...new Set(missing.map((program) => INSTALL_COMMANDS[program] ?? `install ${program}`))];
  return `${missing.join(", ")} not found; on Debian: ${how.join(" && ")}`;
}

/** The path of a program that may be in one of CONDA_FOLDERS; its bare name if it is not installed. */
export function condaProgram(program: string): string {
  return findProgram(program) ?? program;
}

/** Like skipWithout, for a package of the system's Python. */
export function skipWithoutPython(module: string): string | false {
  const { status } = spawnSync(PYTHON, ["-c", `import ${module}`], { stdio: "ignore" });
  return status === 0 ? false : `Python's ${module} not found; on Debian: ${INSTALL_COMMANDS["python3"]}`;
}

/** The path of a program on the PATH or in CONDA_FOLDERS; undefined if there is none. */
export function findProgram(program: string): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(path.delimiter), ...CONDA_FOLDERS];
  return folders.map((folder) => path.join(folder, program)).find(existsSync);
}
