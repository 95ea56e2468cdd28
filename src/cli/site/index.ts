// Serves the pages in web/ for CLI commands. For example: `await showSite({ page: "index.html", open: true })`.
export { type PageFlags, withPageFlags } from "./page-flags.ts";
export { type ServedSite, type SiteOptions, serveSite } from "./server.ts";
export { showSite } from "./show-site.ts";
export { tracesIn, viewRun } from "./view-run.ts";
export { writePage } from "./write-page.ts";
