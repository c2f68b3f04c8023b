import { existsSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { amount, clean } from "../../text/text.ts";
import {
  own,
  removeConfig,
  setConfig,
  stackCommandLine,
  type Command as UserCommand,
} from "../../config/commands.ts";
import { configKey, type MigrationConfig } from "../../config/configSchema.ts";
import { parseConfig } from "../../config/readConfig.ts";
import { commandsOf } from "../../config/remedy.ts";
import type { Advice } from "../../gate/status/advice.ts";
import { refusalText } from "../../gate/diagnosis/refusedSource.ts";
import { findServers, type FoundServer } from "../../gate/read/server/findServers.ts";
import { topKey } from "../../config/readableConfig.ts";
import { contextOf, withLiveAccess } from "../../gate/read/liveAccess.ts";
import { observe } from "../../gate/read/observed.ts";
import { neighboursPage } from "../../gate/derived/neighbours.ts";
import { placeOf } from "../../gate/status/status.ts";
import { adviceLines, clientsSentence, diagnosisLines, warningLines } from "../../gate/status/statusText.ts";
import { prose } from "../../text/prose.ts";
import { stackConfig, stackFile, stackName, stackValues } from "../stackFile.ts";
import { askUser, DIALOGUE, Interrupted, parseArguments, print, type Command } from "../terminal.ts";
import { discover, type Discovered } from "./discover.ts";
import { createStack, logIn, takenStacks } from "./createStack.ts";
import { adoptedStackText } from "./adoptedStack.ts";
import { adoptionLines, nextLines } from "./adoptionText.ts";
import type { FoundMigration } from "./findMigration.ts";
import { askForCheckout } from "./gitCheckout.ts";
import { assertEnoughShares, inspectKeyFile } from "./keyFileFlag.ts";
import type { InitTerminal } from "./newPassphrase.ts";
import { isProject, isUnused, writeProjectFiles, PROJECT_FILES } from "./project.ts";
import { stackText, chooseUnsealMethod, type Answers } from "./stackText.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { protectProject } from "../protectProject.ts";
import {
  askForKeyFile,
  askForTokenFile,
  mayHaveKeyFile,
  NO_TOKEN_FILE,
  resolveTokenFile,
  lacksToken,
  tokenLines,
} from "./accessQuestions.ts";
import { chooseStackName, unusedStackName, type TakenNames } from "./chooseStack.ts";
import { acceptsOneNode } from "./roomQuestion.ts";
import { isFromVaultChart } from "../../cluster/serverContainer.ts";
import { SWITCH_CHART, VAULT_CHART } from "../../gate/checks/cluster/vaultChart.ts";

const USAGE = `npm run init -- [options]
  (with the installed package: npx openbao-raft-migration init)
  Finds your OpenBao server, and creates a Pulumi project and stack for it in
  this folder. It changes nothing in the cluster, and asks you for what it
  cannot detect. If a migration of that server has begun, the stack takes it
  over.
  --context NAME     the kubeconfig context; default: the current context
  --namespace NAME   OpenBao's namespace; default: search all namespaces
  --release NAME     the StatefulSet or Helm release, if there are several
  --key-file FILE    a file with the output of bao operator init, or with the
                     key shares; the program then unseals the servers itself
  --token-file FILE  a file with an OpenBao token, if neither a Secret nor the
                     key file contains one
  --unseal WHO       who provides the unseal key shares: secret (a Kubernetes
                     Secret) or people (key holders type them)
  --backend URL      where Pulumi stores its state if it is not logged in yet;
                     "local" means on this machine
  --save-passphrase  generates the stack's passphrase, and saves it in a file
                     that Git ignores, so that no command asks for it
  --trust-settings   also adopts those stored settings of a migration that
                     give up a protection, such as waivers, or choose an image
  --stack NAME       the name of the Pulumi stack; default: prod
Exit code: 0 done, 1 failed, or this release does not migrate the server`;

const TEXT = { type: "string" } as const;
const FLAGS = {
  context: TEXT,
  namespace: TEXT,
  release: TEXT,
  "key-file": TEXT,
  "token-file": TEXT,
  unseal: TEXT,
  backend: TEXT,
  stack: TEXT,
};
const SWITCHES = { "save-passphrase": { type: "boolean" }, "trust-settings": { type: "boolean" } } as const;
const OPTIONS = { ...FLAGS, ...SWITCHES };
type Flags = { readonly [Name in keyof typeof FLAGS]?: string };

const SEARCH_MS = 5_000;
const KEY_FILE_HINT: Advice = {
  text: "If you have the key shares in a file, nobody has to type them. The option --key-file FILE of init sets that up. To switch this stack to a key file:",
  commands: [removeConfig("unseal"), setConfig({ keyFile: "FILE" })],
};

export const initCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  async run(args) {
    const { values: flags, positionals } = parseArguments(args, OPTIONS, USAGE);
    const stack = stackName([flags.stack ?? "prod", ...positionals], USAGE);
    const folder = process.cwd();
    const { config, given } = validateFlags(flags);
    const present = PROJECT_FILES.filter((file) => existsSync(join(folder, file)));
    const folderInUse = `found ${present.join(", ")} in ${folder}; run init in a folder without a Pulumi project`;
    if (present.length > 0 && !isProject(folder)) throw new Error(folderInUse);
    const isInUse = present.length > 0 && !isUnused(folder, stack);
    if (isInUse && !process.stdin.isTTY)
      throw new Error(`${folderInUse}, or name another stack with --stack`);

    const found = await findServer(config, flags);
    if (typeof found === "string") {
      // A user who passes options expects a config for that cluster, so a project with defaults is not
      // written.
      if (args.length > 0) throw new Error(`Nothing was written: ${found}`);
      if (present.length > 0) throw new Error(`${folderInUse}\nNo server was found: ${found}`);
      writeProjectFiles(folder);
      protectProject().forEach(print);
      print(
        `Created ${PROJECT_FILES.join(", ")}.\nPulumi.prod.yaml has defaults only, because no server was selected: ${found}`,
      );
      print(
        "Run init again, or edit that file and continue with:\n  pulumi stack init prod\n  pulumi preview",
      );
      return 0;
    }
    if (isInUse) assertOtherServer(found, folder, stack);
    assertEnoughShares(found, given);
    print(describeServer(found, given).join("\n"));
    const refusal = refusalText(found.diagnosis);
    if (refusal !== undefined) print(["", ...prose(refusal)].join("\n"));
    // A server that is not healthy still gets a stack, because the commands of its remedy need one.
    if (refusal !== undefined && found.diagnosis.state === "available") {
      print([...found.diagnosis.evidence.flatMap((one) => prose(one)), "Nothing was written."].join("\n"));
      return 1;
    }
    if (found.neighbours !== undefined)
      print(["", ...prose(`Note that ${found.neighbours}. See ${neighboursPage()}.`)].join("\n"));
    const project = {
      folder,
      stack,
      hasFiles: present.length > 0,
      savePassphrase: flags["save-passphrase"] === true,
      // A script that calls init without options creates the stack itself.
      logIn: async () =>
        process.stdin.isTTY || args.length > 0 ? logIn(flags.backend, terminalFor(folder)) : undefined,
    };
    const { migration } = found;
    await (migration === undefined
      ? startMigration(found, given, project)
      : adoptMigration(found, migration, { ...given, trustsSettings: flags["trust-settings"] }, project));
    return 0;
  },
};

/** @throws Error if the folder's stack is for this very server, which needs no second one */
function assertOtherServer(found: Discovered, folder: string, stack: string): void {
  if (Object.keys(stackValues(folder, stack)).length === 0) return;
  const { context = found.context, namespace, release } = stackConfig(folder, stack);
  if (context === found.context && namespace === found.namespace && release === found.release)
    throw new Error(
      `Nothing was written: stack ${stack} in this folder is for ${serverName(found)} already. To see what is next:\n  ${stackCommandLine(own("status"), stack)}`,
    );
}

/** The Pulumi project and stack that `init` is about to create. */
interface Project {
  readonly folder: string;
  readonly stack: string;
  /** True if the folder has the project's files already. */
  readonly hasFiles: boolean;
  readonly savePassphrase: boolean;
  /** Returns whether Pulumi is logged in afterwards, or undefined if `init` is not to create the stack. */
  logIn(): Promise<boolean | undefined>;
}

async function startMigration(found: Discovered, given: Answers, asked: Project): Promise<void> {
  const { diagnosis } = found;
  const { isTTY } = process.stdin;
  const isHealthy = diagnosis.state === "available";
  const trouble = prose(clientsSentence({ diagnosis, takenAt: new Date().toISOString() }));
  if (!isHealthy) print(["", ...trouble, ...warningLines(diagnosis)].join("\n"));
  const answers = diagnosis.refusal === undefined ? await askForAnswers(found, given, asked.folder) : given;
  const isLoggedIn = await asked.logIn();
  const stack = await chooseStackName(asked.stack, await takenNames(asked, isLoggedIn), DIALOGUE);
  const stackAdvice = await writeStack({ ...asked, stack }, isLoggedIn, async (file) => {
    writeFileSync(file, stackText(found, answers, stack));
    if (!isTTY || !isHealthy) return;
    const config = stackConfig(asked.folder, stack);
    if (await withLiveAccess(config, (access) => acceptsOneNode(config, access, DIALOGUE)))
      writeFileSync(file, stackText(found, { ...answers, replicas: 1 }, stack));
  });
  const place = placeOf(found, { stack, context: found.context });
  // At a terminal, the stage command offers the rehearsal.
  const rehearses = !isTTY;
  const advise = (text: string, command: UserCommand): string[] =>
    adviceLines({ text, commands: [command] }, place);
  const start = found.isRaftCluster
    ? advise(
        "The server is a Raft cluster already, so there is nothing to migrate. To see its state:",
        own("status"),
      )
    : [
        ...(rehearses
          ? advise("Next, rehearse the migration on a throw-away cluster:", own("rehearse"))
          : []),
        ...advise(
          `${rehearses ? "Then" : "Next,"} start the migration. It asks before any change, and before the outage:`,
          own("stage", "verify"),
        ),
      ];
  // The remedy is printed last, because its commands only work once the stack exists.
  const next = isHealthy
    ? start
    : [
        ...(diagnosis.refusal === undefined ? ["The migration needs a healthy server."] : []),
        ...diagnosisLines(diagnosis, place),
        ...(commandsOf(diagnosis.remedy).some((one) => one.tool === "own")
          ? []
          : advise("To check the server again:", own("status"))),
      ];
  const hint = !isTTY && mayHaveKeyFile(found, given) ? adviceLines(KEY_FILE_HINT, place) : [];
  // At a terminal, the question for the token file has said this.
  const token =
    !isTTY && isHealthy && lacksToken(found, answers)
      ? [...tokenLines(found), ...advise("Then name that file:", setConfig({ tokenFile: "FILE" }))]
      : [];
  const hints = [hint, token].flatMap((lines) => (lines.length > 0 ? [...lines, ""] : []));
  print([...stackAdvice, ...hints, ...next].join("\n"));
}

async function askForAnswers(found: Discovered, given: Answers, folder: string): Promise<Answers> {
  const { isTTY } = process.stdin;
  return {
    ...(await askForTokenFile(found, isTTY ? await askForKeyFile(found, given, DIALOGUE) : given)),
    git: found.gitSource && isTTY ? await askForCheckout(found.gitSource, folder) : undefined,
  };
}

async function adoptMigration(
  found: Discovered,
  migration: FoundMigration,
  given: Answers,
  asked: Project,
): Promise<void> {
  print(["", ...adoptionLines(migration, given.trustsSettings)].join("\n"));
  // Nobody can log in to get a token while OpenBao is down.
  const answers = found.diagnosis.served === true ? await askForTokenFile(found, given) : given;
  const isLoggedIn = await asked.logIn();
  // A team that shares a backend has the first operator's stack there. OpenBao may be down, so nothing is asked.
  const stack = unusedStackName(asked.stack, await takenNames(asked, isLoggedIn));
  if (stack !== asked.stack)
    print(`Pulumi has a stack ${asked.stack} already, so the new stack is named ${stack}.`);
  const stackAdvice = await writeStack({ ...asked, stack }, isLoggedIn, (file) =>
    writeFileSync(file, adoptedStackText(found, migration, answers, stack)),
  );
  const config = stackConfig(asked.folder, stack);
  const next = await withLiveAccess(config, (access) =>
    nextLines(config, access, { stack, context: found.context }),
  );
  print(["", ...stackAdvice, ...next].join("\n"));
}

async function takenNames({ folder }: Project, isLoggedIn: boolean | undefined): Promise<TakenNames> {
  return { folder, inBackend: isLoggedIn === true ? await takenStacks() : [] };
}

/**
 * Writes the project and the stack's config, and creates the stack. After Ctrl-C at a question it removes the config,
 * so that `init` can run again.
 * @returns the lines that say how to create the stack, if that was not possible
 */
async function writeStack(
  { folder, stack, hasFiles, savePassphrase }: Project,
  isLoggedIn: boolean | undefined,
  writeConfig: (file: string) => void | Promise<void>,
): Promise<string[]> {
  const file = stackFile(folder, stack);
  if (!hasFiles) {
    writeProjectFiles(folder);
    // If the stack has another name, this default config would let a mistyped command use another server's stack.
    rmSync(stackFile(folder, "prod"));
  }
  try {
    await writeConfig(file);
    // Git must ignore the key file even if the user stops at the next question. The second call adds Pulumi's state.
    protectProject();
    const commands =
      isLoggedIn === undefined
        ? [`pulumi stack init ${stack}`]
        : await createStack(stack, { isLoggedIn, savePassphrase }, terminalFor(folder));
    protectProject().forEach(print);
    print(`\nWrote ${basename(file)}. It contains no secret.`);
    return commands.length === 0
      ? []
      : ["The stack was not created. Create it with:", ...commands.map((line) => `  ${line}`)];
  } catch (error) {
    if (error instanceof Interrupted) rmSync(file);
    throw error;
  }
}

function terminalFor(folder: string): InitTerminal {
  const askHidden = (question: string) => askUser(question, { hidden: true });
  return { folder, isInteractive: process.stdin.isTTY, askHidden, show: print };
}

/**
 * Validates the flags against the config schema, and checks that the token file and the key file are readable.
 * @throws Error that lists the flags with invalid values
 */
function validateFlags({
  context,
  namespace,
  release,
  unseal,
  "token-file": file,
  "key-file": keys,
}: Flags): {
  config: MigrationConfig;
  given: Answers;
} {
  const givenFlags = Object.entries({ context, namespace, release, unseal }).filter(
    ([, value]) => value !== undefined,
  );
  const result = parseConfig({ stage: "network", ...Object.fromEntries(givenFlags) });
  if (!result.ok) {
    const lines = result.findings.map(
      ({ key, found, expected }) => `--${topKey(key)} is ${clean(found)}; expected ${expected}`,
    );
    throw new Error(`Nothing was written: ${lines.join(". ")}.`);
  }
  const tokenFile = file === undefined ? undefined : resolveTokenFile(file);
  if (file !== undefined && tokenFile === undefined)
    throw new Error(`Nothing was written. --token-file: ${NO_TOKEN_FILE}`);
  if (keys !== undefined && unseal === "people")
    throw new Error(
      "Nothing was written: with --key-file the program unseals the servers, and with --unseal people key holders do. Leave out one of the two.",
    );
  const keyFile = keys === undefined ? undefined : inspectKeyFile(keys);
  return {
    config: result.config,
    given: {
      ...(unseal && { unseal: result.config.unseal }),
      ...(tokenFile && { tokenFile }),
      ...(keyFile && { keyFile }),
    },
  };
}

/** Finds the server to migrate. Returns a message with the reason if no single server could be selected. */
function findServer(config: MigrationConfig, { namespace, release }: Flags): Promise<Discovered | string> {
  return withLiveAccess(config, async (access) => {
    const { kube, why = "" } = access;
    const withFlag = (text: string) => text.replace(configKey("context"), "--context");
    if (kube === undefined) return withFlag(why);
    const context = contextOf(config, access);
    const search = await observe("the StatefulSets", SEARCH_MS, () => findServers(kube, namespace));
    if (!search.known)
      return `${withFlag(search.why)}. Name the cluster with --context, and OpenBao's namespace with --namespace.`;
    const named = search.value.filter(
      (one) => release === undefined || [release, `${release}-openbao`].includes(one.release),
    );
    const where = `context ${clean(context)}${namespace === undefined ? "" : `, namespace ${namespace},`}`;
    if (named.length === 0) {
      const onVaultChart = (await findServers(kube, namespace, isFromVaultChart)).filter(
        (one) => release === undefined || one.release.startsWith(release),
      );
      if (onVaultChart.length > 0)
        return `${where} has ${onVaultChart.map(serverName).join(", ")}, installed by ${VAULT_CHART}. ${SWITCH_CHART}`;
      const others =
        search.value.length === 0 ? "" : ` named ${release}, only ${search.value.map(serverName).join(", ")}`;
      return `${where} has no server installed by OpenBao's Helm chart${others}. Search elsewhere with --context or --namespace.`;
    }
    const one = named.length === 1 ? named[0] : await chooseServer(named);
    if (one !== undefined) return discover(kube, context, one);
    return `${where} has ${named.map(serverName).join(", ")}. Choose one with --namespace and --release.`;
  });
}

function serverName({ namespace, release }: FoundServer): string {
  return clean(`${namespace} / ${release}`);
}

async function chooseServer(servers: readonly FoundServer[]): Promise<FoundServer | undefined> {
  if (!process.stdin.isTTY) return undefined;
  print(
    [
      "This cluster has several servers:",
      ...servers.map((one, at) => `  ${at + 1}  ${serverName(one)}`),
    ].join("\n"),
  );
  return servers[Number(await DIALOGUE.ask("Which server do you want to migrate? Type its number: ")) - 1];
}

function describeServer(found: Discovered, given: Answers): string[] {
  const { context, helmRelease, delivery, storage, tls, seal, autoUnseal, keySecret } = found;
  const listeners = found.hasMixedTls ? "listeners with and without TLS" : tls ? "TLS" : "no TLS";
  const server = [seal && `OpenBao ${seal.version}`, storage && `storage ${storage}`, listeners];
  const obstacle = found.hasSubcharts
    ? "with subcharts"
    : found.helmNamespace && `in namespace ${clean(found.helmNamespace)}`;
  const tool = obstacle ? `Helm ${obstacle}` : found.tool;
  const mode = deliveryOf({ delivery }).userAppliesValues ? " (delivery external)" : "";
  const rows = {
    Installed:
      delivery === undefined
        ? "could not be detected; assuming a tool other than Flux or Helm"
        : `by ${tool ?? deliveryOf({ delivery }).title}${mode}${helmRelease ? `, release ${helmRelease}` : ""}`,
    Server: server.filter(Boolean).join(", "),
    Unsealed: {
      itself: `by auto-unseal (${seal?.type ?? autoUnseal})`,
      secret: given.keyFile
        ? `by this program, with ${amount(given.keyFile.shares, "key share")} in ${given.keyFile.path}`
        : `with the keys in ${keySecret === undefined ? "a Secret that was not found" : `Secret ${keySecret.name}`}`,
      people: `by key holders${seal?.initialized === true ? `, ${seal.threshold} of ${seal.shares} key shares` : ""}${given.unseal ? "" : " (no Secret seems to have them)"}`,
    }[chooseUnsealMethod(found, given)],
    Token:
      given.tokenFile ??
      (keySecret?.rootToken === undefined
        ? given.keyFile?.hasRootToken
          ? "the root token in the key file"
          : "not found in any Secret"
        : `in Secret ${keySecret.name}`),
  };
  return [
    `Found ${clean(context)} / ${serverName(found)}`,
    ...Object.entries(rows).map(([name, text]) => `  ${name.padEnd(10)} ${clean(text)}`),
    ...(found.externalSecrets
      ? ["  Clients    stage verify will refresh these ExternalSecrets as a test:"]
      : []),
    ...(found.externalSecrets ?? []).map(
      ({ namespace, name }) => `             ${clean(`${namespace}/${name}`)}`,
    ),
  ];
}
