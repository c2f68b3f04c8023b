// Finds the settings of an Application and its AppProject that would keep this program's syncs from working.
import { at, booleanAt, listAt, nameOf, textAt, textsAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import { ARGO } from "./argoApplications.ts";
import { sourcesOf, type ServerApplication } from "./serverApplication.ts";
import { pinSources } from "./syncOperation.ts";
import { OWNED_VALUES } from "../../chart/modes.ts";
import { matchesWildcard } from "../../text/wildcard.ts";

/** Names the Helm parameters that set a value of the migration. Parameters take precedence over all values. */
export function overridingParameters(found: ServerApplication): string[] {
  const helm = at(sourcesOf(found.application)[found.chartSource], "helm");
  const owned = pinSources(found).valuePaths.flatMap((above) =>
    OWNED_VALUES.map((path) => `${[...above, ...path].join(".")}.`),
  );
  return [...listAt(helm, "parameters"), ...listAt(helm, "fileParameters")]
    .map((one) => textAt(one, "name") ?? "")
    .filter((name) => owned.some((path) => path.startsWith(`${name}.`) || name.startsWith(path)))
    .map((name) => clean(name));
}

/** Returns the error because of which Argo CD cannot compare or sync the Application, if there is one. */
export function applicationError(application: unknown): string | undefined {
  const error = listAt(application, "status", "conditions").find((one) =>
    ["ComparisonError", "InvalidSpecError"].includes(textAt(one, "type") ?? ""),
  );
  return error === undefined
    ? undefined
    : clean(`${textAt(error, "type")}: ${textAt(error, "message")}`, 400);
}

/**
 * Describes the AppProject's sync windows that can block a manual sync of the Application. Their schedules are
 * not evaluated, because a rollback may need a sync at any time.
 */
export async function blockingWindows(kube: KubeReader, application: KubeObject): Promise<string[]> {
  const namespace = textAt(application, "status", "controllerNamespace") ?? application.metadata?.namespace;
  const project = textAt(application, "spec", "project") ?? "default";
  const found = await kube.find<KubeObject>(`${ARGO}/namespaces/${namespace}/appprojects/${project}`);
  return listAt(found, "spec", "syncWindows")
    .filter((window) => booleanAt(window, "manualSync") !== true && selects(window, application))
    .map((window) =>
      clean(`the ${textAt(window, "kind")} window "${textAt(window, "schedule")}" of AppProject ${project}`),
    );
}

function selects(window: unknown, application: KubeObject): boolean {
  const destination = (key: string) => textAt(application, "spec", "destination", key) ?? [];
  const names = {
    applications: [nameOf(application)],
    namespaces: [destination("namespace")].flat(),
    clusters: [destination("name"), destination("server")].flat(),
  };
  const results = Object.entries(names)
    .filter(([key]) => textsAt(window, key).length > 0)
    .map(([key, values]) => textsAt(window, key).some((glob) => values.some((one) => mayMatch(glob, one))));
  return results.includes(true) && !(booleanAt(window, "andOperator") === true && results.includes(false));
}

/** A pattern with a character class or with alternatives is assumed to match. */
function mayMatch(glob: string, name: string): boolean {
  return /[[{\\]/.test(glob) || matchesWildcard(glob, name);
}
