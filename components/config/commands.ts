// Commands as the user has to type them: in a checkout they are npm scripts, elsewhere the installed package runs them.
import { basename, dirname } from "node:path";
import { configKey } from "./configSchema";
import { PROJECT_ROOT } from "./projectRoot";
import type { WayBack } from "./wayBack";

const PACKAGE = "openbao-raft-migration";

/** True if this program runs as an installed package, and not from a checkout. */
export const IS_INSTALLED = basename(dirname(PROJECT_ROOT)) === "node_modules";

/** One of this program's commands, such as `stage prod cutover`. */
export function ownCommand(verb: string, words: string, installed = IS_INSTALLED): string {
  return installed ? `npx ${PACKAGE} ${verb} ${words}` : `npm run ${verb} -- ${words}`;
}

/** The command that takes a move back by this way. */
export function rollbackCommand(stack: string, way: WayBack): string {
  return ownCommand("rollback", way === "keep-writes" ? stack : `${stack} --${way}`);
}

/** Without --plaintext, Pulumi refuses any value that looks like a secret to it, such as the name of a Secret. */
export function configCommand(stack: string, key: string, value: string): string {
  return `pulumi config set --stack ${stack} --plaintext ${key.includes(".") ? "--path " : ""}${configKey(key)} ${value}`;
}

/** What a remedy may be about. A name that is absent keeps its placeholder. */
export interface Place {
  readonly stack: string;
  /** Quoted for a shell. */
  readonly kubeContext?: string;
  readonly namespace: string;
  /** The StatefulSet. */
  readonly release: string;
  /** The Helm release, or Flux's HelmRelease. */
  readonly installedAs?: { readonly name: string; readonly namespace: string };
  readonly keySecret?: { readonly name: string };
  /** @default IS_INSTALLED */
  readonly installed?: boolean;
}

const KUBECTL =
  /\bkubectl (?=-n |(?:annotate|auth|delete|describe|edit|exec|get|label|logs|patch|scale|uncordon) )/g;
const HELM = /\bhelm (?=(?:get|history|list|rollback) )/g;

/** A text in which the manual's pages have the paths that they have here. */
export function withPagePaths(text: string, installed = IS_INSTALLED): string {
  return installed ? text.replace(/(?<![\w/])docs\//g, `node_modules/${PACKAGE}/docs/`) : text;
}

/** A remedy with the real names in place of its placeholders, and with commands and pages as they are called here. */
export function remedyFor(text: string, place: Place): string {
  const { stack, kubeContext, namespace, release, installedAs, keySecret, installed = IS_INSTALLED } = place;
  const fills: readonly (readonly [RegExp, string | undefined])[] = [
    [
      /(?<=helmrelease |helm history |helm get manifest )(?:RELEASE|NAME) -n NAMESPACE/g,
      installedAs && `${installedAs.name} -n ${installedAs.namespace}`,
    ],
    // An Application of Argo CD is in another namespace.
    [/(?<=(?<!application NAME) -n |get namespace |--include-namespaces )NAMESPACE\b/g, namespace],
    [/\bRELEASE(?=-)/g, release],
    [/(?<=--like )STACK\b/g, stack],
    [/(?<=kubectl logs )POD\b/g, `-n ${namespace} ${release}-0`],
    [/(?<=kubectl describe pvc )CLAIM\b/g, `-n ${namespace} data-${release}-0`],
    [/(?<=kubectl scale statefulset )NAME\b/g, `-n ${namespace} ${release}`],
    [/(?<=kubectl annotate secret )NAME\b/g, keySecret && `-n ${namespace} ${keySecret.name}`],
    [/(?<=kubectl --context )CONTEXT\b/g, kubeContext],
    [KUBECTL, kubeContext && `kubectl --context ${kubeContext} `],
    [HELM, kubeContext && `helm --kube-context ${kubeContext} `],
    [/\bpulumi config set (?!--stack )(?:--plaintext )?/g, `pulumi config set --stack ${stack} --plaintext `],
    [/\bpulumi config rm (?!--stack )/g, `pulumi config rm --stack ${stack} `],
  ];
  return fills
    .reduce(
      (filled, [placeholder, name]) => filled.replace(placeholder, (found) => name ?? found),
      withPagePaths(text, installed),
    )
    .replace(/(?<=\bnpm run rollback -- )STACK\b/g, stack)
    .replace(/\bnpm run (stage|status|rehearse|rollback|snapshot) -- /g, (_, verb: string) =>
      ownCommand(verb, "", installed),
    );
}
