// Generates docs/commands.md from the texts that the commands print for --help.
import { COMMANDS, USAGE } from "../../components/cli/main.ts";
import { INTERRUPTED } from "../../components/cli/terminal.ts";
import { USAGE as REHEARSE_USAGE } from "../../rehearsal/options/usage.ts";
import { links, pageHeader, type Page } from "./markdown.ts";

export const COMMANDS_PAGE: Page = {
  name: "commands.md",
  lines() {
    const commands = Object.entries({ ...COMMANDS, rehearse: { usage: REHEARSE_USAGE } });
    const names = commands.map(([name]) => name);
    return [
      ...pageHeader("Commands", "the texts that the commands print for `--help`"),
      ...textBlock(USAGE),
      "Run each command in the folder of your Pulumi project. STACK is the name of a Pulumi stack, such as `prod`.",
      `Each section ends with the command's exit codes: ${links("", names)}.`,
      `In addition, every command exits with 1 if an argument is invalid, and with ${INTERRUPTED} after Ctrl-C at a question.`,
      "If a signal interrupts `restart`, it exits with 128 plus the number of that signal.",
      "",
      ...commands.flatMap(([name, { usage }]) => [`## \`${name}\``, "", ...textBlock(usage)]),
    ];
  },
};

function textBlock(text: string): string[] {
  return ["```text", text, "```", ""];
}
