// The check of Node's version. Without it, calls on an older Node would fail with "no connection in time".

const MAJOR_MIN = 24;

/** Throws if the program runs on an older Node.js. npm only warns about that. */
export function requireNode(version: string): void {
  if (Number.parseInt(version, 10) < MAJOR_MIN)
    throw new Error(`keelson needs Node ${MAJOR_MIN} or newer, but this program runs on Node ${version}`);
}
