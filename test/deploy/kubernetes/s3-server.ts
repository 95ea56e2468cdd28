// An S3 server on the pods' network: SeaweedFS, with one user.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { eventually } from "../../support/eventually.ts";
import { RunningProgram, runProgram } from "../../support/run-program.ts";
import { condaProgram } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { NODE_ADDRESS } from "./node/network.ts";

const PORT = 8333;
const KEYS = { accessKey: "keelson", secretKey: "a secret of the tests" };

/** rclone's variables for this server. */
export const S3_ENV = {
  AWS_ACCESS_KEY_ID: KEYS.accessKey,
  AWS_SECRET_ACCESS_KEY: KEYS.secretKey,
  RCLONE_S3_PROVIDER: "SeaweedFS",
  RCLONE_S3_ENDPOINT: `http://${NODE_ADDRESS}:${PORT}`,
};

/**
 * Starts the server, and resolves once the bucket accepts files. Its ports are fixed, so call `enterOwnNetwork` first.
 */
export async function startS3(bucket: string): Promise<AsyncDisposable> {
  const directory = temporaryDirectory();
  const users = path.join(directory, "users.json");
  const actions = ["Admin", "Read", "Write", "List"];
  writeFileSync(users, JSON.stringify({ identities: [{ name: "keelson", credentials: [KEYS], actions }] }));
  const flags = [`-dir=${directory}`, `-ip=${NODE_ADDRESS}`, "-master.volumeSizeLimitMB=16", "-master.telemetry=false"];
  const s3 = ["-s3", `-s3.port=${PORT}`, `-s3.config=${users}`];
  await using resources = new AsyncDisposableStack();
  const options = { cwd: directory, inheritsEnv: false };
  resources.use(new RunningProgram(condaProgram("weed"), ["server", ...flags, ...s3], options));
  await eventually("the S3 server stores a file", () => rclone("copy", users, `:s3:${bucket}/probe`).then(() => true));
  return resources.move();
}

/** Resolves with the output of a command that must succeed. */
export async function rclone(...words: readonly string[]): Promise<string> {
  const flags = ["--config=", "--s3-env-auth", "--retries=1", "--low-level-retries=1"];
  const options = { env: S3_ENV, inheritsEnv: false };
  const { status, stdout, stderr } = await runProgram(condaProgram("rclone"), [...words, ...flags], options);
  assert.equal(status, 0, stderr);
  return stdout.trim();
}
