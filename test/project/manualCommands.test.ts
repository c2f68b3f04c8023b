// Resolves the commands that the manual prints, without running them: this program's subcommands and npm scripts with
// their options, the config keys that Pulumi is told to set, and the files of the package that a command reads.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseRollbackArguments } from "../../components/cli/rollback/rollbackCommand.ts";
import { parseStageArguments } from "../../components/cli/stage/stageArguments.ts";
import { knownKeys } from "../../components/config/configPath.ts";
import { configSchema, PROJECT } from "../../components/config/configSchema.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { USAGE as REHEARSE_USAGE } from "../../rehearsal/options/usage.ts";

const read = (file: string) => readFileSync(join(PROJECT_ROOT, file), "utf8");
const { name, bin, scripts, files } = JSON.parse(read("package.json")) as {
  name: string;
  bin: Record<string, string>;
  scripts: Record<string, string>;
  files: string[];
};
const INSTALLED = `node_modules/${name}/`;
const SUBCOMMANDS = [
  "init",
  "status",
  "stage",
  "rollback",
  "unseal",
  "restart",
  "repair",
  "snapshot",
  "report",
  "rehearse",
];
/** The note on each generated page, and the sentence that translates commands for a checkout. */
const NOT_TO_RUN = ["npm run docs", "npm run COMMAND --"];

interface PrintedCommand {
  readonly words: readonly string[];
  /** The folder in which the command runs, relative to the project. An earlier `cd` of the same block sets it. */
  readonly folder: string;
  readonly isForCheckout: boolean;
}

/** Returns the commands in a page's `sh` blocks and inline code. Other blocks show output or config. */
function findCommands(text: string, isForContributors = false): PrintedCommand[] {
  const commands: PrintedCommand[] = [];
  let isForCheckout = isForContributors;
  for (const match of text.matchAll(/^ *```(\w*)\n([^]*?)^ *```$|^#+ (.+)$|`([^`]+)`/gm)) {
    const [, language, block, heading, inline] = match;
    if (heading !== undefined) isForCheckout = isForContributors || /\bcheckout\b/.test(heading);
    const script = (language === "sh" ? block : inline?.replaceAll("\n", " ")) ?? "";
    let folder = "";
    for (const line of script.replace(/\\\n| #.*/g, " ").split(/\n|&&|\|/)) {
      const words = line.replace(/["']/g, "").match(/\S+/g) ?? [];
      if (words[0] === "cd" && words[1]?.startsWith("node_modules/") === true) folder = `${words[1]}/`;
      else if (words.length > 1) commands.push({ words, folder, isForCheckout });
    }
  }
  return commands;
}

const helpTexts = new Map([["rehearse", REHEARSE_USAGE]]);

/** Returns what the package's executable prints for `SUBCOMMAND --help`. */
function readHelp(subcommand: string): string {
  const args = [join(PROJECT_ROOT, bin[name]!), subcommand, "--help"];
  const help = helpTexts.get(subcommand) ?? execFileSync(process.execPath, args, { encoding: "utf8" });
  helpTexts.set(subcommand, help);
  return help;
}

function findOptions(args: readonly string[]): string[] {
  return args.filter((arg) => /^--\w/.test(arg) && arg !== "--help");
}

function checkSubcommand(subcommand: string, args: readonly string[]): void {
  assert.ok(SUBCOMMANDS.includes(subcommand), `there is no subcommand ${subcommand}`);
  assert.ok(subcommand in scripts, `a checkout has no script ${subcommand}`);
  const known: readonly string[] = readHelp(subcommand).match(/--[\w-]+/g) ?? [];
  for (const option of findOptions(args)) assert.ok(known.includes(option), `there is no option ${option}`);
  if (subcommand === "stage") parseStageArguments(args);
  if (subcommand === "rollback") parseRollbackArguments(args);
}

function checkScript([script = "", separator = "--", ...args]: readonly string[]): void {
  assert.ok(script in scripts, `there is no script ${script}`);
  assert.equal(separator, "--", "the arguments must follow --");
  if (SUBCOMMANDS.includes(script)) return checkSubcommand(script, args);
  // Not every script for contributors lists its options in --help, so they are looked up in its folder's source.
  const folder = dirname(/\S+\.ts$/.exec(scripts[script]!)?.[0] ?? ".");
  const sources = readdirSync(join(PROJECT_ROOT, folder)).filter((file) => file.endsWith(".ts"));
  const source = sources.map((file) => read(join(folder, file))).join("\n");
  for (const option of findOptions(args))
    assert.match(
      source,
      new RegExp(`"${option}"|${option.slice(2)}"?: \\{ type`),
      `there is no option ${option}`,
    );
}

function checkConfigKeys([verb, ...args]: readonly string[]): void {
  const positionals = args.filter((arg, index) => !arg.startsWith("--") && args[index - 1] !== "--stack");
  const keys = verb === "set-all" ? positionals.filter((arg) => arg.includes("=")) : positionals.slice(0, 1);
  for (const key of keys) {
    const path = key.replace(`${PROJECT}:`, "").replace(/=.*/, "").split(/[.[]/);
    const last = path.findLastIndex((part) => !part.endsWith("]"));
    assert.ok(
      knownKeys(configSchema, path.slice(0, last)).includes(path[last]!),
      `there is no config key ${key}`,
    );
    assert.ok(path.length === 1 || args.includes("--path"), `${key} needs --path`);
  }
}

function checkFile(path: string, isForCheckout: boolean): void {
  const file = path.replace(INSTALLED, "");
  if (!/^(?:docs|components|package|rehearsal|test)\//.test(file)) return;
  assert.ok(existsSync(join(PROJECT_ROOT, file)), `there is no file ${file}`);
  const isInstalled = path.startsWith(INSTALLED) && files.includes(file.split("/")[0]!);
  const isCopiedByInit = existsSync(join(PROJECT_ROOT, "package/project", path));
  assert.ok(isForCheckout || isInstalled || isCopiedByInit, `an installed project has no file ${path}`);
}

function checkCommand({ words, folder, isForCheckout }: PrintedCommand): void {
  if (NOT_TO_RUN.includes(words.join(" "))) return;
  const [program, first = "", ...rest] = words;
  if (program === "npm" && ["run", "test"].includes(first)) {
    assert.ok(isForCheckout, "an installed project has no npm scripts");
    checkScript(first === "run" ? rest : [first, ...rest]);
  } else if (program === "npx" && first in bin) {
    if (!["COMMAND", "--version"].includes(rest[0] ?? "")) checkSubcommand(rest[0] ?? "", rest.slice(1));
  } else if (program === "npx") {
    assert.ok(
      isForCheckout && existsSync(join(PROJECT_ROOT, "node_modules/.bin", first)),
      `${first} is not installed`,
    );
  } else if (program === "pulumi" && first === "config") checkConfigKeys(rest);
  for (const word of words) checkFile(folder + word.replace(/^\.\//, ""), isForCheckout);
}

function findProblems(commands: readonly PrintedCommand[]): string[] {
  return commands.flatMap((command) => {
    try {
      checkCommand(command);
      return [];
    } catch (error) {
      return [`${command.words.join(" ")}: ${(error as Error).message.split("\n")[0]}`];
    }
  });
}

describe("the commands that the manual prints", () => {
  const pages = [".", "docs", "docs/adr", "examples/platform", "examples/own-program"]
    .flatMap((folder) => readdirSync(join(PROJECT_ROOT, folder)).map((file) => join(folder, file)))
    .filter((file) => file.endsWith(".md"));

  for (const page of pages) {
    const isForContributors = page === "docs/contributing.md";
    it(`in ${page} use only subcommands, options, config keys and files that exist in ${isForContributors ? "a checkout" : "an installed project"}`, () => {
      assert.deepEqual(findProblems(findCommands(read(page), isForContributors)), []);
    });
  }

  it("include every subcommand", () => {
    const commands = pages.flatMap((page) => findCommands(read(page)));
    const printed = commands.filter(({ words }) => words[1] === name).map(({ words }) => words[2]);
    assert.deepEqual(
      SUBCOMMANDS.filter((subcommand) => !printed.includes(subcommand)),
      [],
    );
  });

  for (const [command, problem] of [
    ["npm run snapshot -- prod a.snap", /installed project has no npm scripts/],
    [`npx ${name} snap prod`, /no subcommand snap/],
    [`npx ${name} status prod --yaml`, /no option --yaml/],
    [`npx ${name} stage prod carry`, /carry/],
    ["pulumi config set --stack prod --path tls.name x", /no config key tls.name/],
    ["pulumi config set --stack prod tls.caKey x", /needs --path/],
    ["kubectl apply -f docs/role.yaml", /installed project has no file/],
    [`kubectl apply -f ${INSTALLED}docs/roles.yaml`, /no file docs\/roles.yaml/],
  ] as const)
    it(`are checked by a test that rejects the invalid command: ${command}`, () => {
      for (const page of [`Run \`${command}\`.`, `\`\`\`sh\n${command}\n\`\`\``])
        assert.match(findProblems(findCommands(page)).join(), problem);
    });

  it("may use npm scripts under a heading about a checkout, but only with options that exist", () => {
    const page =
      "## In a checkout\n`npm run bench -- --runs 3` `npm run bench -- --laps 3`\n## Next\n`npm test`";
    assert.deepEqual(findProblems(findCommands(page)), [
      "npm run bench -- --laps 3: there is no option --laps",
      "npm test: an installed project has no npm scripts",
    ]);
  });
});
