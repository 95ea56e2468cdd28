// Serves the data of a member whose disk is full. It can't write its log, so it takes no part in its cluster.
import { dataLayout, lockData, readIdentity } from "./bootstrap/index.ts";
import { ClientApi } from "./client-api.ts";
import { ServerConfigError } from "./config/config-error.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { idText } from "./ids.ts";
import { ReplicatedMember } from "./member/replicated-member.ts";
import type { MemberServer, StartOptions } from "./member-server.ts";
import { createMetrics, figuresOf } from "./metrics/measure-member.ts";
import { openPorts } from "./ports/ports.ts";
import { notifyServiceManager } from "./process/service-manager.ts";
import { openReadOnly, readLog, readStores } from "./storage/read-only-files.ts";
import { measureSecurity, Security } from "./tls/index.ts";
import { Activity } from "./ui/activity.ts";
import { ClusterView } from "./ui/cluster-view.ts";
import { Recorder } from "./ui/recorder.ts";

const NO_PEERS = {
  activeSince: () => undefined,
  statistics: () => new Map(),
  handOver: () => Promise.resolve("not-leader" as const),
};

/**
 * Serves reads from a member's files, without changing them. Linearizable reads are possible only if no other member has a vote: then its log
 * has every acknowledged write.
 */
export async function startReadOnly(config: ServerConfig, options: StartOptions): Promise<MemberServer> {
  const { log, news } = options;
  const parts = new AsyncDisposableStack();
  try {
    const security = await Security.open(config, log);
    parts.defer(() => security.close());
    const ports = await openPorts(config, security, parts);
    const layout = dataLayout(config);
    const lock = await lockData(layout);
    parts.defer(() => lock.release());
    const identity = readIdentity(layout.identity);
    const past = identity && readLog(layout, identity);
    if (identity === undefined || past === undefined || "error" in past)
      throw new ServerConfigError(`the disk of --data-dir ${config.dataDir} is full, and there is no data to serve`);
    const engines = readStores(layout, identity);
    parts.defer(() => engines.close());
    const { replica, isAlone } = openReadOnly(config, identity, { ...past, engines });
    // Without its peers it can never catch up.
    const firstCatchUp = identity.catchingUp && { isDone: isAlone, awaited: Promise.resolve() };
    const member = new ReplicatedMember(
      { ...identity, replica, engine: engines, connections: NO_PEERS, firstCatchUp },
      { handle: () => undefined },
      { ...config, readOnly: { isAlone } },
    );
    const metrics = createMetrics(options);
    measureSecurity(metrics.registry, security);
    metrics.readFrom(() => figuresOf({ member, replica, peers: NO_PEERS }));
    const activity = new Activity();
    const recorder = new Recorder();
    const { version } = options;
    const view = new ClusterView({ config, member, replica, activity, recorder, access: security.peers, version });
    const api = new ClientApi({ config, ports, metrics, log, accessed: options.accessed });
    api.serve({ member, activity, recorder, view });
    log.error(
      { dataDir: config.dataDir, revision: replica.watchable.store.revision },
      "the disk is full: this member only serves reads. Free at least 64 MiB, then restart it",
    );
    news.started(idText(identity.memberId), ports.clients.ports);
    notifyServiceManager(process.env, log);
    return {
      member,
      clientPorts: ports.clients.ports,
      ended: new Promise(() => undefined),
      async stop() {
        for (const listeners of [ports.clients, ports.metrics]) listeners.stop();
        await api.close({ graceMs: 0 });
        member.stop();
        await parts.disposeAsync();
      },
    };
  } catch (error) {
    await parts.disposeAsync();
    throw error;
  }
}
