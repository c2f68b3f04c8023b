import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { fileOf, textOf } from "../../docs/generate/markdown.ts";
import { PAGES } from "../../docs/generate/pages.ts";
import { deadLinks } from "../support/checkout/deadLinks.ts";
import { tempFolder } from "../support/tempFolder.ts";

describe("the manual", () => {
  it("has every page and anchor that a message or another page names", () => {
    assert.deepEqual(deadLinks(PROJECT_ROOT), []);
  });

  it("names files in components/README.md only as links, so that the link check notices a missing file", () => {
    const tour = readFileSync(join(PROJECT_ROOT, "components/README.md"), "utf8");
    const named = [...tour.matchAll(/`([\w/]+(?:\.\w+|\/))`(?:\]\(([^)#]+))?/g)];
    assert.ok(named.length >= 15);
    for (const [, name = "", link] of named) assert.ok(link?.endsWith(name.replace(/\/$/, "")), name);
  });

  for (const [limit, ...pages] of [
    [850, "docs/emergency.md"],
    [3500, "README.md", "docs/migrating.md"],
  ] as const)
    it(`has at most ${limit} words in ${pages.join(" and ")}`, () => {
      const words = pages.flatMap((page) => readFileSync(join(PROJECT_ROOT, page), "utf8").match(/\S+/g));
      assert.ok(words.length <= limit, `${words.length} words`);
    });

  for (const page of PAGES) {
    it(`has a generated page ${page.name} that is up to date with the code`, async () => {
      assert.equal(readFileSync(fileOf(page), "utf8"), await textOf(page), "run: npm run docs");
    });
  }

  it("is checked by a link check that reports a missing page and a missing anchor", () => {
    const root = tempFolder("links");
    for (const folder of ["components", "docs", "examples", "package", "rehearsal"])
      mkdirSync(join(root, folder));
    writeFileSync(join(root, "docs/a.md"), "# `One` node\n```\n# two\n```\n[](#one-node) [](#two) [](b.md)");
    writeFileSync(join(root, "components/x.ts"), "see docs/a.md#one-node, or docs/a.md#three.");
    assert.deepEqual(deadLinks(root).sort(), [
      "components/x.ts: docs/a.md#three",
      "docs/a.md: docs/a.md#two",
      "docs/a.md: docs/b.md",
    ]);
  });
});
