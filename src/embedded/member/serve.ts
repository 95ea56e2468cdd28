// The server of an embedded member, and the work that it does in the place of an operator.
import { existsSync, realpathSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { DirectoryInUseError } from "../../db/adapters/files/index.ts";
import {
  DataLossError,
  dataLayout,
  loadConfig,
  reserveBcrypt,
  restoreSnapshot,
  runServer,
  type ServerConfig,
  ServerConfigError,
  type ServerEvents,
} from "../../server/index.ts";
import { type Launch, SOCKET_URL } from "../protocol.ts";
import { DeadHolders } from "./dead-holders.ts";
import { DirectoryWatch } from "./directory-watch.ts";
import type { Owner } from "./owner.ts";
import { compareCluster } from "./recorded-cluster.ts";
import type { MemberSockets } from "./sockets.ts";

/** Without a leader no lock can be released, and a successor waits for the directory. */
const LAST_RELEASE_MS = 800;

interface Host {
  readonly owner: Owner;
  readonly sockets: MemberSockets;
  readonly version: string;
}

interface Parts extends Host {
  readonly holders: DeadHolders;
  readonly watch: DirectoryWatch;
}

/** Runs the member until its owner has gone, and resolves with the exit status. */
export async function serve(launch: Launch, host: Host): Promise<number> {
  reserveBcrypt();
  try {
    const { config: loaded, warnings } = loadConfig([...launch.flags, `--data-dir=${realpathSync(launch.dir)}`], {});
    const config = embeddedConfig(loaded, launch, host.sockets);
    if (launch.restoreFrom !== undefined) await restore(launch.restoreFrom, config, host.owner);
    return await run(config, warnings, {
      ...host,
      holders: new DeadHolders(host.sockets.run),
      watch: new DirectoryWatch(),
    });
  } catch (error) {
    if (!(error instanceof ServerConfigError)) throw error;
    const code = error.cause instanceof DirectoryInUseError ? "in-use" : "other";
    await host.owner.report({ type: "refused", code, reason: error.message });
    return 2;
  }
}

function embeddedConfig(loaded: ServerConfig, { secrets }: Launch, { clientSocket }: MemberSockets): ServerConfig {
  const inMemory = new Map(Object.entries(secrets).map(([name, text]) => [name, Buffer.from(text)]));
  const socketUrl = `unix://${encodeURI(clientSocket)}`;
  return {
    ...loaded,
    listenClientUrls: loaded.listenClientUrls.filter(({ url }) => url !== SOCKET_URL),
    listenPeerUrls: loaded.listenPeerUrls.filter(({ url }) => url !== SOCKET_URL),
    advertiseClientUrls: loaded.advertiseClientUrls.map((url) => (url === SOCKET_URL ? socketUrl : url)),
    security: { ...loaded.security, inMemory },
    isAlone: loaded.listenPeerUrls.every(({ socketFile }) => socketFile !== undefined),
    carriesLeases: [...loaded.listenPeerUrls, ...loaded.listenClientUrls].every(
      ({ socketFile }) => socketFile !== undefined,
    ),
    endsSpaceAlarm: true,
    growsFromOne: true,
  };
}

async function restore(file: string, config: ServerConfig, owner: Owner): Promise<void> {
  const { dataDir, initialClusterState } = config;
  if (existsSync(dataLayout(config).identity))
    return warn(owner, `\`restoreFrom\` is ignored, because ${dataDir} has data; to restore, choose an empty \`dir\``);
  try {
    await restoreSnapshot(file, { ...config, initialClusterState: "new" });
  } catch (error) {
    if (!(error instanceof DataLossError)) throw error;
    const next = initialClusterState === "auto" ? "" : ", and replace this member with `db.cluster`";
    throw new ServerConfigError(
      `\`restoreFrom\` is refused, because the cluster that began with this backup is running; to get its data, remove \`restoreFrom\`${next}`,
    );
  }
}

async function run(config: ServerConfig, warnings: readonly string[], parts: Parts): Promise<number> {
  const { owner, sockets, holders, watch, version } = parts;
  let isOwnerGone = false;
  const ownerGone = owner.gone.then(async (how) => {
    isOwnerGone = true;
    if (how === "broken") await Promise.race([holders.releaseSoon(), delay(LAST_RELEASE_MS)]);
  });
  owner.onBreak?.(() => void holders.releaseSoon());
  const { logReader } = owner;
  const options = { warnings, version, events: eventsOf(config, parts), ownerGone, isEmbedded: true, logReader };
  const ending = await Promise.race([runServer(config, options), watch.run(sockets, () => void holders.poll())]);
  if (typeof ending === "string") {
    await owner.report({ type: "failed", problem: ending });
    return 1;
  }
  // Its cluster has removed it. After a restart, it would join again.
  if (ending === 0 && !isOwnerGone && owner.accept !== undefined)
    await owner.report({ type: "failed", problem: "exited with status 0" });
  return ending;
}

function eventsOf(config: ServerConfig, { owner, sockets, holders, watch }: Parts): ServerEvents {
  const layout = dataLayout(config);
  const state = { wasReady: false, hasLeader: false };
  const reportReadiness = (): void => void owner.report({ type: "ready", isReady: state.wasReady && state.hasLeader });
  return {
    starting(adopt) {
      sockets.acceptClient = adopt;
      holders.member = undefined;
      if (state.wasReady) {
        Object.assign(state, { wasReady: false, hasLeader: false }); // the next member may have to wait for a person
        reportReadiness();
      }
      watch.pin([config.dataDir]); // a start may move the store aside
    },
    waiting: () => void owner.report({ type: "listening" }),
    // The wrong `name` or `dir` looks like a move, which would replace a member.
    moved(cluster) {
      const { error } = compareCluster(config, cluster);
      if (error !== undefined) throw new ServerConfigError(error);
    },
    recovered(cluster) {
      const { error, warning } = compareCluster(config, cluster);
      if (warning !== undefined) warn(owner, warning);
      if (error !== undefined) void owner.report({ type: "refused", code: "other", reason: error });
    },
    serving(member) {
      holders.member = member;
      watch.pin([config.dataDir, layout.wal, layout.store]);
    },
    started: () => void owner.report({ type: "listening" }),
    readOnly() {
      Object.assign(state, { wasReady: true, hasLeader: true });
      reportReadiness();
    },
    leader(member) {
      state.hasLeader = member !== "0";
      reportReadiness();
    },
    // A program's first `tryLock` must not find the lock of its predecessor.
    async ready() {
      state.hasLeader = true;
      await holders.release();
      state.wasReady = true;
      reportReadiness();
    },
  };
}

function warn({ logReader }: Owner, text: string): void {
  if (logReader && "forward" in logReader) logReader.forward({ text, stream: "stderr" });
  else console.error(text);
}
