// Whether the servers can take OpenBao 2.7. This rests on OpenBao's sources before that release, at commit df6ce2c of main:
// changelog/3337.txt has removed the seals and the HSM images. website/content/community/deprecation/index.mdx and the
// changelog of 2.6.0 announce the removal of LDAP, Kerberos and RADIUS for 2.7, and tell of jsonx and aead, which 2.5 removed.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { at, textAt } from "../../cluster/fields";
import type { KubeObject } from "../../cluster/kubeObject";
import { statefulSetsPath } from "../../cluster/paths";
import { serverContainer } from "../../cluster/serverContainer";
import { clean } from "../../cluster/text";
import { configBlocks, type ServerConfig } from "../../openbao/config/configBlocks";
import { record, unexpected } from "../../openbao/openBaoStatus";
import { listMounts, type Mount } from "../../openbao/passiveEngines";
import type { StepContext } from "../../run/step";
import { serverConfig } from "../../server/renderedConfig";
import { activePod, answeredStatus, podNames } from "../../server/serverState";

const SEALS = ["alicloudkms", "awskms", "azurekeyvault", "gcpckms", "ocikms", "pkcs11"];
const MOUNTS = { auth: ["kerberos", "ldap", "radius"], mounts: ["ldap", "openldap"] };

/** What a server uses. */
export interface ServerUse {
  readonly image: string;
  readonly config: ServerConfig;
  /** As the server tells it; a variable may set it in place of the config. */
  readonly sealType: string;
  readonly mounts: readonly Pick<Mount, "table" | "type" | "isBuiltIn">[];
  readonly auditFormats: readonly string[];
}

/** Pure: what stands in the way, each with its remedy. It names no mount: a path may be a secret of its own. */
export function obstaclesOf({ image, config, sealType, mounts, auditFormats }: ServerUse): string[] {
  const plugins = configBlocks(config, "plugin").map(({ labels }) => labels.join(" ").toLowerCase());
  const declared = configBlocks(config, "seal").map(({ labels }) => labels[0]?.toLowerCase() ?? "");
  const seals = declared.length > 0 ? declared : [sealType];
  const goneMounts = (["auth", "mounts"] as const).flatMap((table) =>
    MOUNTS[table].flatMap((type) => {
      const { length } = mounts.filter((one) => one.isBuiltIn && one.table === table && one.type === type);
      const what = table === "auth" ? "auth method" : "secrets engine";
      return length === 0
        ? []
        : `the built-in ${what} ${type}, mounted ${length === 1 ? "once" : `${length} times`}, is announced for removal: install its plugin from openbao-plugins`;
    }),
  );
  return [
    ...SEALS.filter((type) => seals.includes(type) && !plugins.includes(`kms ${type}`)).map(
      (type) =>
        `the seal ${type} is no longer built in, so no server would start: on 2.6, add plugin "kms" "${type}" to the server config`,
    ),
    ...(seals.includes("aead") ? ["the seal aead is gone since 2.5: change to the seal static"] : []),
    ...(/\/openbao-hsm(?:-ubi)?(?:[:@]|$)/.test(`/${image}`)
      ? [`the image ${clean(image)} gets no 2.7: take the standard image, with the plugin for pkcs11`]
      : []),
    ...goneMounts,
    ...(auditFormats.includes("jsonx")
      ? ["the audit format jsonx is gone since 2.5: change the device to json"]
      : []),
  ];
}

/** @returns the obstacles, or why they are not known: no answer of this may fail a move or a snapshot that is done */
export async function readObstacles(ctx: StepContext): Promise<readonly string[] | { readonly why: string }> {
  try {
    const { namespace, release } = ctx.input;
    const set = await ctx.kube.get<V1StatefulSet & KubeObject>(`${statefulSetsPath(namespace)}/${release}`);
    const leader = await activePod(ctx, podNames(set));
    if (leader === undefined) return { why: "no server is active" };
    const [bao, token] = [ctx.bao(leader), await ctx.token()];
    const audit = await bao.request("GET", "/v1/sys/audit", { token });
    if (audit.status !== 200) throw unexpected(bao, "the list of audit devices", audit);
    return obstaclesOf({
      image: serverContainer(set.spec?.template.spec?.containers)?.image ?? "",
      config: await serverConfig(ctx),
      sealType: (await answeredStatus(ctx, leader)).type,
      mounts: await listMounts(bao, token),
      auditFormats: Object.values(record(at(audit.body, "data"))).flatMap(
        (one) => textAt(one, "options", "format") ?? [],
      ),
    });
  } catch (error) {
    return { why: clean((error as Error).message, 300) };
  }
}

export function nextVersionLines(found: Awaited<ReturnType<typeof readObstacles>>): string[] {
  const page = "docs/day-after.md has the order of an upgrade";
  if ("why" in found) return [`Whether this server can take OpenBao 2.7 is not known: ${found.why}`];
  if (found.length === 0)
    return [
      `This server can take OpenBao 2.7: it uses no storage, seal, image or built-in plugin that is known to go. ${page}`,
    ];
  return [`This server can NOT take OpenBao 2.7 yet (${page}):`, ...found.map((one) => `- ${one}`)];
}
