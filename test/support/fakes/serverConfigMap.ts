import { isDeepStrictEqual } from "node:util";
import { CONFIG_KEY } from "../../../components/chart/objects.ts";
import { at } from "../../../components/cluster/fields.ts";
import type { FakeKube } from "./fakeKube.ts";

const CONFIG_MAP = "/api/v1/namespaces/openbao/configmaps/openbao-config";

/** Applies the chart's ConfigMap. Like the API server, this records the time only if the data changes. */
export function putServerConfig(kube: FakeKube, config: unknown): void {
  const data = { [CONFIG_KEY]: config };
  if (isDeepStrictEqual(at(kube.peek(CONFIG_MAP), "data"), data)) return;
  const managedFields = [{ time: new Date().toISOString(), fieldsV1: { "f:data": {} } }];
  kube.patch(CONFIG_MAP, { metadata: { managedFields }, data });
}
