// The rules that every piece of advice must satisfy. They use the facts of the generated cluster, and none of
// the gate's code.
import { commandLine, type Command } from "../../../components/config/commands.ts";
import type { RemedyPart } from "../../../components/config/remedy.ts";
import type { World } from "../fixtures/generatedWorld.ts";

const PLACE = { stack: "prod", namespace: "openbao", installed: false };

const lineOf = (command: Command): string => commandLine(command, PLACE);
const isCommand = (part: RemedyPart): part is Command => typeof part !== "string" && "tool" in part;
const textOf = (part: RemedyPart): string =>
  typeof part === "string" ? part : isCommand(part) ? lineOf(part) : part.snippet.join("\n");

const RESTART_COMMAND =
  /^kubectl .*(?:delete pod openbao-\d|rollout restart|scale statefulset .*--replicas=[1-9])/;
const RESTART_SENTENCE = /(?<!not )\b(?:restart|roll|replace|delete) (?:the|its) (?:server|pod)\b/i;

/** The words of a remedy that repairs each fault which would break the server's next start. */
const REPAIRS = {
  storage: /(?!)/,
  version: /Set server\.image\.tag to/,
  "store place": /cp -c openbao/,
};

export function restarts(remedy: readonly RemedyPart[]): boolean {
  return remedy.some(isRestart);
}

function isRestart(part: RemedyPart): boolean {
  return (typeof part === "string" ? RESTART_SENTENCE : RESTART_COMMAND).test(textOf(part));
}

export function unsafeRestarts(remedy: readonly RemedyPart[], { startFaults }: World): string[] {
  const at = remedy.findIndex(isRestart);
  const before = remedy.slice(0, at).map(textOf).join("\n");
  const left = at < 0 ? [] : startFaults.filter((fault) => !REPAIRS[fault].test(before));
  return left.map((fault) => `restarts a pod with the wrong ${fault}`);
}

/** A user whose config asks to discard the writes may be told how to finish that. */
export function lostWrites(remedy: readonly RemedyPart[], world: World): string[] {
  const text = remedy.map(textOf).join("\n");
  const discards = /discard-writes/.test(text);
  const deleted = /delete pvc (.*)/.exec(text)?.[1]?.split(" ") ?? [];
  return [
    ...(discards && world.canKeepWrites && world.config["rollback"] !== "discard-writes"
      ? ["discards writes"]
      : []),
    ...deleted.filter((claim) => world.liveClaims.includes(claim)).map((claim) => `deletes ${claim}`),
  ];
}

const FLUX_WORDS = /HelmRelease|[Kk]ustomization|\b[Ff]lux\b(?!-)|fluxcd|kubectl .*helmrelease/;
const COMMAND_IN_SENTENCE =
  /\b(?:kubectl [-a-z]|helm (?:get|history|list|rollback|template|upgrade)|flux (?:get|reconcile|suspend)|pulumi (?:config|up|preview|refresh|destroy)|npm run|npx |velero backup|bao (?:policy|token|namespace|operator (?!init\b|migrate\b)))/;
const PLACEHOLDER =
  /(?<!THE )\b(?:NAMESPACE|NAME|STACK|RELEASE|POD|CLAIM|CONTEXT|VOLUME|FILE|CHECKOUT|undefined)\b|<release>|\[object /;

/** @param screen the whole text that the user reads */
export function foreignWords(screen: string, { config }: World): string[] {
  const patterns = [PLACEHOLDER, ...(config["delivery"] === "flux" ? [] : [FLUX_WORDS])];
  const lines = screen.split("\n").filter((line) => patterns.some((pattern) => pattern.test(line)));
  return lines.map((line) => `prints "${line.trim()}"`);
}

export function unusableParts(remedy: readonly RemedyPart[], { config }: World): string[] {
  return remedy.flatMap((part, at) => {
    if (typeof part === "string") return COMMAND_IN_SENTENCE.test(part) ? [`has a command in "${part}"`] : [];
    if (!isCommand(part)) return [];
    if (part.tool === "helm" && config["delivery"] !== "helm") return ["needs helm"];
    // Only the user knows some values. The sentence before the command has to ask for it.
    const isAskedFor = /In place of VALUE/.test(textOf(remedy[at - 1] ?? ""));
    return /\bVALUE\b/.test(lineOf(part)) && !isAskedFor ? ["has a placeholder"] : [];
  });
}
