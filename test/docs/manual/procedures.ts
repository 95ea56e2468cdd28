// Declares a test for each procedure of the operator's pages, and checks that no section with a code block lacks a
// test.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Site } from "./operator.ts";
import { Section, sectionsOf } from "./page.ts";

type SectionName<Page> = readonly [page: Page, heading: string];

interface Procedures<Page> {
  /** Declares the test of a section. `follow` must run or skip every block of the section. */
  readonly procedure: (
    name: SectionName<Page>,
    follow: (section: Section, site: Site) => Promise<void>,
    options?: { readonly skip?: string | false },
  ) => void;
  /** Records that the test of another section also runs this section's blocks. */
  readonly alsoTested: (name: SectionName<Page>) => void;
  /** Declares the test that every section with a code block was passed to `procedure` or `alsoTested`. */
  readonly testEverySectionIsCovered: () => void;
}

/** Returns the functions that declare tests for these pages, which are named relative to docs/operate. */
export function proceduresOf<const Page extends string>(pages: readonly Page[]): Procedures<Page> {
  const tested = new Set<string>();
  return {
    procedure([page, heading], follow, options = {}) {
      tested.add(`${page}: ${heading}`);
      test(`${page}.md, "${heading}" works as written`, options, async () => {
        await using site = new Site();
        const section = new Section(page, heading);
        await follow(section, site);
        section.assertFinished();
      });
    },
    alsoTested([page, heading]) {
      tested.add(`${page}: ${heading}`);
    },
    testEverySectionIsCovered() {
      test("every manual section with a code block has a test", () => {
        const sections = pages.flatMap((page) => [...sectionsOf(page).keys()].map((heading) => `${page}: ${heading}`));
        assert.deepEqual(sections.sort(), [...tested].sort());
      });
    },
  };
}
