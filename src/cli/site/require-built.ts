// Ensures that the web pages are built before a command uses them.
import { messageOf } from "../../base/index.ts";
import { buildSiteIfStale, readSiteFile, SITE_DIRECTORY, type SiteFile } from "../../platform/package/site/index.ts";
import { ConfigError } from "../flags.ts";

/**
 * Returns a built file of the site. In a clone, a stale site is rebuilt first. Throws ConfigError if the build fails or
 * the file is missing.
 */
export async function requireBuilt(name: string): Promise<SiteFile> {
  try {
    await buildSiteIfStale();
  } catch (error) {
    throw new ConfigError(`the pages cannot be built:\n${messageOf(error)}`);
  }
  const file = await readSiteFile(name);
  if (file === undefined) throw new ConfigError(`the pages are missing: there is no ${name} in ${SITE_DIRECTORY}`);
  return file;
}
