// Identifies the tools that write the key Secret, and gives the remedy that stops each of them.
import { kubectl } from "../../../config/commands.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import type { KeySecretView } from "../../../openbao/keys/keySecretView.ts";

export interface KeyWriter {
  readonly found: string;
  readonly remedy: readonly RemedyPart[];
}

const EXTERNAL_SECRETS = [
  'Set refreshInterval of the ExternalSecret to "0" until stage land has ended, and make sure that its source has the right keys. Do not delete the ExternalSecret: the Secret may be deleted with it.',
];
const CHART = [
  "A Helm chart renders this Secret. Make sure that its values have the right keys, because each upgrade writes them again.",
];
const ARGO = [
  "Make sure that the source of the Argo CD Application has the right keys, or let the Application ignore the Secret's data (ignoreDifferences, with the sync option RespectIgnoreDifferences=true).",
];

export function keyWriters({ managers, owner, ownedBy }: KeySecretView, name: string): KeyWriter[] {
  const flux = [
    "Tell Flux to stop reconciling the Secret:",
    kubectl(["annotate", "secret", name, "kustomize.toolkit.fluxcd.io/reconcile=disabled"]),
  ];
  const tools = [
    [/kustomize-controller/, flux],
    [/helm-controller|^helm$/, CHART],
    [/argocd/, ARGO],
    [/external-secrets/, EXTERNAL_SECRETS],
  ] as const;
  const writers: KeyWriter[] = managers.flatMap((manager) => {
    const remedy = tools.find(([pattern]) => pattern.test(manager))?.[1];
    return remedy === undefined ? [] : [{ found: `written by ${manager}`, remedy }];
  });
  if (ownedBy !== undefined) {
    const operator = `Make sure that ${ownedBy} yields the right keys, or pause its operator until stage land has ended. Do not delete it: the Secret would be deleted with it.`;
    const remedy = ownedBy.startsWith("ExternalSecret ") ? EXTERNAL_SECRETS : [operator];
    return [...writers, { found: `owned by ${ownedBy}`, remedy }];
  }
  if (owner === undefined) return writers;
  // An operator may copy Flux's labels from its own object to the Secret, where Flux's annotation has no effect.
  const remedy = writers.find((writer) => writer.remedy === EXTERNAL_SECRETS)?.remedy ?? flux;
  return [...writers, { found: `owned by Kustomization ${owner}`, remedy }];
}
