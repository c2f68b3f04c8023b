// manual.test.ts checks that docs/commands.md is current. This file compares the page with the argument parsers.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { COMMANDS } from "../../components/cli/main.ts";
import { COMMANDS_PAGE } from "../../docs/generate/commandsDoc.ts";
import { fileOf } from "../../docs/generate/markdown.ts";
import { FLAGS } from "../../rehearsal/options/parseOptions.ts";

/** rehearse.ts takes --check out of the arguments before it parses the other options. */
const REHEARSE = { options: { ...FLAGS, check: {} } };

describe("the reference of the commands", () => {
  const sections = readFileSync(fileOf(COMMANDS_PAGE), "utf8").split(/^## /m);

  for (const [name, { options }] of Object.entries({ ...COMMANDS, rehearse: REHEARSE }))
    it(`describes exactly the options that the command ${name} accepts, and its exit codes`, () => {
      const section = sections.find((text) => text.startsWith(`\`${name}\`\n`)) ?? "";
      const described = [...section.matchAll(/^ {2}--([\w-]+)/gm)].map(([, option]) => option);
      assert.deepEqual(described.sort(), Object.keys(options).sort());
      assert.match(section, /^Exit code: 0 /m);
    });
});
