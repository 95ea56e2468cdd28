// The built pages of web/, for members (/ui) and for the commands that open a page.
export { buildSiteIfStale } from "./build.ts";
export { readSiteFile, SITE_DIRECTORY, type SiteFile, sendSiteFile, siteHeaders } from "./site-files.ts";
