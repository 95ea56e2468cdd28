// `open`, and the client that owns its member.
import { connect, type Socket } from "node:net";
import { messageOf } from "../base/index.ts";
import { type Cancellable, Client, type Credentials, RpcError } from "../client/index.ts";
import {
  checkOptions,
  checkValue,
  environment,
  is,
  isOn,
  requireNode,
  retryThroughOutages,
  SnapshotFile,
} from "../client/internal/index.ts";
import { warnOfBuildDirectory } from "./build-directory.ts";
import type { MemberProcess } from "./member-process.ts";
import { type OpenOptions, pathOf, prepareLaunch } from "./options.ts";
import { PrivateMember } from "./private-member.ts";
import { EMBEDDED_ENDPOINT, LockLeases, runDirectoryOf } from "./run/index.ts";
import { SharedMember } from "./shared/shared-member.ts";

type MemberHandle = Pick<MemberProcess, "socket" | "failed" | "listening" | "ready" | "stop">;

/** A client gives up a slow member for another one. This client has no other, so it waits as long as a call does. */
const SLOW_MEMBER_MS = 10_000;

/** One for all calls of `open`, so that a thread records one series in a directory however often it opens that. */
const lockLeases = new LockLeases();

/**
 * Starts a member, or attaches to a shared one, and resolves with its client. Alone, the member is ready then. In a
 * cluster it listens for its peers, which may start later: see `ready`. Rejects with one line if the options are invalid
 * or the member can't start.
 */
export async function open(options: OpenOptions<string | URL> = {}): Promise<Embedded> {
  requireNode(process.versions.node);
  const launch = prepareLaunch(options);
  if (environment?.redirection() !== undefined) return simulated();
  const member = launch.shared ? new SharedMember(launch, launch.shared) : new PrivateMember(launch);
  try {
    await (launch.isAlone ? member.ready() : member.listening());
    if (!launch.isTemporary) warnOfBuildDirectory(member.dir);
    const run = runDirectoryOf(member.dir);
    const db = new Embedded(member, options.credentials ?? undefined);
    if (isOn(options.releaseOnExit ?? options.shared))
      db.connection.lockLeaseId = () => lockLeases.issueId(run, member);
    return db;
  } catch (error) {
    await member.stop();
    throw error;
  }
}

/** In `keelson/testing`, the simulated cluster stands for the program's members. */
function simulated(): Embedded {
  const ready = async (signal?: AbortSignal): Promise<void> => {
    await retryThroughOutages(db, signal, () => db.get("ready", { countOnly: true, signal }));
  };
  const done = async (): Promise<void> => undefined;
  const member = { socket: "", failed: new AbortController().signal, ready, listening: done, stop: done };
  const db: Embedded = new Embedded(member, undefined);
  return db;
}

/**
 * The client of a member that runs in another process. Like every client, it keeps the program alive only while calls
 * are pending.
 */
export class Embedded extends Client {
  /**
   * Aborted if the member fails, or exits without `stop`. The reason is an Error. The client is closed then. A shared
   * member is restarted instead, until three starts in a row have failed.
   */
  readonly failed: AbortSignal;
  readonly #member: MemberHandle;
  /** For each open connection: resolves when it is closed. */
  readonly #connections = new Set<Promise<unknown>>();

  /** Programs call `open` instead. */
  constructor(member: MemberHandle, credentials: Credentials | undefined) {
    super({
      endpoints: [EMBEDDED_ENDPOINT],
      dialer: () => this.#connect(),
      credentials,
      dialTimeoutMs: SLOW_MEMBER_MS,
      dialKeepAliveTimeoutMs: SLOW_MEMBER_MS,
    });
    this.#member = member;
    this.failed = member.failed;
    this.failed.addEventListener("abort", () => this.connection.fail(this.failed.reason));
  }

  /**
   * Resolves when the member knows a leader. It has no timeout. Rejects if the member fails or is stopped, or with the
   * signal's reason.
   */
  async ready(options: Cancellable = {}): Promise<void> {
    checkOptions("db.ready", options, { signal: is.signal });
    await this.#member.ready(options.signal ?? undefined);
  }

  /**
   * Saves the member's store for `restoreFrom` or `keelson snapshot restore`. An existing file is replaced only by a
   * complete, checked and synced one. Rejects with RpcError, or with an Error whose cause is the file system's.
   */
  async backup(target: string | URL, options: Cancellable = {}): Promise<void> {
    const file = pathOf(target);
    checkValue("db.backup", "the file", file, is.text);
    checkOptions("db.backup", options, { signal: is.signal });
    let saved: SnapshotFile | undefined;
    try {
      saved = await SnapshotFile.create({ file, part: `${file}.${crypto.randomUUID()}.part` }); // workers may save at once
      for await (const { blob, remainingBytes } of this.maintenance.snapshot(options)) {
        if (saved.bytes === 0) saved.requireSpace(blob.length + Number(remainingBytes));
        await saved.write(blob);
      }
      if (options.signal?.aborted) throw new RpcError("cancelled", "the program gave up the backup");
      await saved.finish();
    } catch (cause) {
      throw cause instanceof RpcError
        ? cause
        : new Error(`cannot save a backup at ${file}: ${messageOf(cause)}`, { cause });
    } finally {
      await saved?.close();
    }
  }

  /**
   * Closes the client, and resolves when the member has transferred its leadership and exited. A shared member exits
   * only with its last program. Never rejects: see `failed`.
   */
  stop(): Promise<void> {
    super.close();
    // A connection closes when the client's last requests, such as a lock's release, are answered.
    return this.#member.stop(Promise.all(this.#connections));
  }

  /** Like `stop`, without waiting. */
  override close(): void {
    void this.stop();
  }

  override [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #connect(): Socket {
    const socket = connect(this.#member.socket);
    const closed = new Promise((resolve) => socket.once("close", resolve));
    this.#connections.add(closed);
    void closed.then(() => this.#connections.delete(closed));
    return socket;
  }
}
