import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { unexpected } from "../../../components/openbao/openBaoStatus.ts";
import { placeProgram } from "../../cluster/placeProgram.ts";
import { LOAD_NAMESPACE, LOAD_TOKEN_SECRET } from "../../objects/clientObjects.ts";
import { openBaoImage, type SourceNames } from "../../objects/names.ts";
import { serviceAddress } from "../../objects/namespaces.ts";
import { installCrds } from "../crds/installCrds.ts";
import { accountObjects, operatorPod, OPERATOR, SAMPLE, SAMPLE_KEY, sampleObjects } from "./objects.ts";
import { withServer } from "../../cluster/servers.ts";
import { ignoreStatus } from "../../objects/requests.ts";

const SYNC_SECONDS = 120;

/**
 * Starts the stand-in External Secrets operator in the client namespace, creates a sample ExternalSecret, and
 * waits up to 120 s for its first sync. Deleting the namespace removes everything except the
 * CustomResourceDefinitions.
 * @param image the image for the operator's pod
 * @returns the namespace and name of the sample, for the migration's config
 * @throws Error if the sample is not synced in time
 */
export async function startExternalSecrets(
  kube: KubeClient,
  names: SourceNames,
  image = openBaoImage(),
): Promise<typeof SAMPLE> {
  await installCrds(kube.config, join(import.meta.dirname, "crds"));
  const value = randomBytes(16).toString("hex");
  await writeEntry(kube, names, value);
  const parts = await placeProgram(kube, join(import.meta.dirname, "controller"), OPERATOR);
  for (const [collection, object] of [
    ...accountObjects(),
    ...sampleObjects(await serviceAddress(kube, names)),
    operatorPod(parts, image),
  ])
    await ignoreStatus(409, kube.create(collection, object));
  await waitUntilSynced(kube, value);
  return SAMPLE;
}

/**
 * Writes the secret that the sample ExternalSecret reads. It uses the client load's token, which may write
 * below secret/load.
 */
async function writeEntry(kube: KubeClient, names: SourceNames, value: string): Promise<void> {
  await withServer(kube, { names }, async (bao) => {
    const token = (await secretData(kube, LOAD_TOKEN_SECRET))?.["token"] ?? "";
    const path = `/v1/secret/data/${SAMPLE_KEY}`;
    const reply = await bao.request("POST", path, { token, body: { data: { value } } });
    if (reply.status !== 200) throw unexpected(bao, "writing the sample", reply);
  });
}

async function waitUntilSynced(kube: KubeClient, value: string): Promise<void> {
  await kube.waitFor<KubeObject & { data?: Record<string, string> }>(
    `/api/v1/namespaces/${LOAD_NAMESPACE}/secrets`,
    SAMPLE.name,
    (secret) => secret?.data?.["value"] === Buffer.from(value).toString("base64"),
    { what: `the External Secrets stand-in to read ${SAMPLE_KEY}`, timeoutSeconds: SYNC_SECONDS },
  );
}

async function secretData(kube: KubeClient, name: string): Promise<Record<string, string> | undefined> {
  type Secret = KubeObject & { data?: Record<string, string> };
  const { data } = await kube.get<Secret>(`/api/v1/namespaces/${LOAD_NAMESPACE}/secrets/${name}`);
  return (
    data &&
    Object.fromEntries(
      Object.entries(data).map(([key, text]) => [key, Buffer.from(text, "base64").toString()]),
    )
  );
}
