// The built pages of web/: files of dist/site, without subdirectories. The package ships them. In a clone `npm start` builds them in the background.

import { readFile } from "node:fs/promises";
import path from "node:path";
import { getSystemErrorMessage } from "node:util";
import { processHost } from "../process-host.ts";
import { SITE } from "../site-directory.ts";

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
};

export interface SiteFile {
  readonly type: string;
  readonly body: Buffer;
}

/** Undefined: the site has no such file, or is not built yet. A text says why an existing file can't be read. */
export async function readSiteFile(name: string, site = SITE): Promise<SiteFile | string | undefined> {
  const type = TYPES[path.extname(name)];
  if (type === undefined || !/^[\w-]+\.\w+$/.test(name)) return undefined;
  try {
    return { type, body: await processHost.poolShare.run(() => readFile(path.join(site, name))) };
  } catch (error) {
    const { code, errno } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return undefined;
    return `cannot read ${path.join(site, name)}: ${errno === undefined ? error : getSystemErrorMessage(errno)}`;
  }
}
