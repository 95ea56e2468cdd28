// The bar above every page: navigation, a few facts, and the page's main action.
import type { ComponentChildren, JSX } from "preact";

const PAGES = { playground: "Playground", trace: "Trace", cluster: "Cluster" } as const;
export type PageName = keyof typeof PAGES;

export interface TopBarProps {
  readonly page: PageName;
  /** The relative URLs of the other pages. A page without one isn't linked: a static site has no cluster page. */
  readonly pageUrls: Readonly<Partial<Record<PageName, string>>>;
  readonly facts?: readonly string[];
  readonly children?: ComponentChildren;
}

/** When a member serves these pages under /ui/, the cluster's web UI is the index page. */
const MEMBER_PAGE_URLS: TopBarProps["pageUrls"] = /\/ui\/[^/]*$/.test(location.pathname) ? { cluster: "./" } : {};

export function TopBar({ page, pageUrls: others, facts = [], children }: TopBarProps): JSX.Element {
  const urls = { ...MEMBER_PAGE_URLS, ...others };
  const names = Object.keys(PAGES) as PageName[];
  return (
    <header class="top-bar">
      <span class="product">
        <svg width="18" height="14" viewBox="0 0 18 14" aria-hidden="true" fill="currentColor">
          <path d="M5 1h12v2H5z" opacity=".35" />
          <path d="M1 5h11v4H1z" />
          <path d="M5 11h12v2H5z" opacity=".35" />
        </svg>
        Keelson
      </span>
      <nav aria-label="Pages">
        {names
          .filter((name) => name === page || urls[name] !== undefined)
          .map((name) => (
            <a key={name} href={urls[name] ?? "#"} aria-current={name === page ? "page" : undefined}>
              {PAGES[name]}
            </a>
          ))}
      </nav>
      <span class="facts">
        {facts.map((fact) => (
          <span key={fact}>{fact}</span>
        ))}
      </span>
      <div class="end">{children}</div>
    </header>
  );
}
