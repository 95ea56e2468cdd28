// Checks the Node.js version. Without this check, calls on an older version could fail with a misleading error, such as
// "no connection in time".

const MAJOR_MIN = 26;

/** Throws if `version` is older than the minimum supported version. npm only warns about an unsupported version. */
export function requireNode(version: string): void {
  if (Number.parseInt(version, 10) < MAJOR_MIN)
    throw new Error(`keelson needs Node ${MAJOR_MIN} or newer, but this program runs on Node ${version}`);
}
