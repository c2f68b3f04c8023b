import { fail, problems, notApplicable, pass, seen, seenObject, unclear, type Check } from "./check";
import { fittingNodes } from "../../cluster/nodeFit";
import { valueOr } from "../read/observed";
import { cutoverIsUnderWay, hasMoved } from "../progress";
import type { ClusterState } from "../read/clusterState";
import { withServer } from "../withServer";
import { amount } from "../../cluster/text";

const VERSIONS = "2.4.x, 2.5.1 or later 2.5.x, or 2.6.x";

/** What the server is configured to, and which version runs. */
export const versionChecks: readonly Check[] = [
  {
    id: "server-config",
    stage: "cutover",
    hazard: {
      ids: ["I27", "I34", "I40"],
      loss: "the server does not start on Raft, or runs unaudited, after the old store was stopped",
    },
    severity: "block",
    waivable: false,
    observe: "the standalone server config of the HelmRelease, turned into a Raft config in memory",
    judge: (snapshot) => {
      const expected = "a config that can be turned into one for Raft";
      const isMade = !snapshot.path.fromFileStorage || cutoverIsUnderWay(snapshot);
      if (isMade && valueOr(snapshot.release, undefined)?.mode === "raft")
        return notApplicable("the release is on Raft already");
      return seen(snapshot.serverConfig, expected, (config) => {
        if (config === undefined) {
          return hasMoved(snapshot)
            ? notApplicable("the release is on Raft")
            : unclear("no server config was found", expected);
        }
        if (config.fault !== undefined) return fail(config.fault, expected);
        const devices = config.auditDevices.join(", ") || "none";
        return pass(`storage ${config.storage ?? "?"}, audit ${devices}`, expected);
      });
    },
    remedy: "correct server.standalone.config in the HelmRelease's values",
  },
  {
    id: "listener-tls",
    // Not "cutover": if it fails, no server answers, and each check that asks one would name a wrong cause.
    stage: "every",
    hazard: {
      ids: ["F61"],
      loss: "http is spoken to a listener that wants TLS: nothing answers, and no follower joins",
    },
    severity: "block",
    waivable: true,
    blinds: true,
    observe: "tls_disable of the API listener in the server config, against openbao-migration:tls",
    judge: (snapshot, { tls }) => {
      const expected =
        "a listener with TLS and openbao-migration:tls, or neither; no demand for client certificates";
      if (hasMoved(snapshot)) return notApplicable("the data is on Raft already");
      return seen(snapshot.serverConfig, expected, (server) => {
        if (server?.tls === undefined) return notApplicable("no listener is known");
        const found = `TLS is ${server.tls ? "on" : "off"}, openbao-migration:tls is ${tls === undefined ? "not set" : "set"}`;
        if (server.tls !== (tls !== undefined)) return fail(found, expected);
        if (server.tls && server.clientCerts === true)
          return fail("tls_require_and_verify_client_cert: this program has no client certificate", expected);
        return pass(found, expected);
      });
    },
    remedy:
      "pulumi config set --plaintext --path openbao-migration:tls.caSecret SECRET (its CA checks the listener's certificate)",
    source: "docs/codes.md F61",
  },
  {
    id: "plaintext-listener",
    stage: "verify",
    hazard: {
      ids: ["F61"],
      loss: "whoever can read the network between clients and OpenBao reads tokens and secrets; port 8201 is encrypted always",
    },
    severity: "warn",
    waivable: true,
    observe: "tls_disable of the API listener in the server config",
    judge: (snapshot) => {
      const expected = "TLS, or known and accepted inside the cluster";
      const tls = valueOr(snapshot.serverConfig, undefined)?.tls;
      if (!hasMoved(snapshot) || tls === undefined) return notApplicable("told after the move");
      return tls ? pass("TLS is on", expected) : fail("the listener has no TLS", expected);
    },
    remedy:
      "after stage land, give the listener tls_cert_file and tls_key_file (https://openbao.org/docs/configuration/listener/tcp/)",
  },
  {
    id: "version-source",
    stage: "cutover",
    hazard: {
      ids: ["I11", "I12"],
      loss: "2.5.0 cannot unseal after the move; 2.7 has no file storage any more",
    },
    severity: "block",
    waivable: false,
    observe: "version of the first server, of the StatefulSet's image, and server.image.tag of the values",
    judge: (snapshot) =>
      cutoverIsUnderWay(snapshot)
        ? notApplicable("the cutover is under way")
        : withServer(snapshot, VERSIONS, ({ version }) => {
            const running = judgeVersion(version, VERSIONS);
            if (running.verdict !== "pass") return running;
            // With updateStrategy OnDelete the old pod runs on; the Jobs have the template's image. And the flip applies
            // the values: their version starts with the move.
            const next = [
              [tagOf(valueOr(snapshot.statefulSet, undefined)?.image ?? ""), "image tag", "in the template"],
              [tagOf(`x:${valuesTag(snapshot) ?? ""}`), "server.image.tag", "in the values"],
            ] as const;
            const wrong = next.find(
              ([tag]) => tag !== undefined && judgeVersion(tag, VERSIONS).verdict === "fail",
            );
            if (wrong === undefined) return running;
            const [tag, what, where] = wrong;
            return fail(`${what} ${tag} ${where}, running ${version}`, VERSIONS);
          }),
    remedy: "set server.image.tag to a fitting version and roll the pod while it is on file storage",
    source: "openbao#2466, #2467, #2846",
  },
  {
    id: "version-target",
    stage: "cutover",
    hazard: {
      ids: ["I12", "F39"],
      loss: "the pod that is rolled would run another version than the one that made the data",
    },
    severity: "block",
    waivable: true,
    observe:
      "image of the StatefulSet's template, and server.image.tag of the values, against the version that runs",
    judge: (snapshot) => {
      const expected = "the image of the version that runs";
      if (cutoverIsUnderWay(snapshot)) return notApplicable("the cutover is under way");
      return seenObject(snapshot.statefulSet, "the StatefulSet", expected, (set) =>
        withServer(snapshot, expected, ({ version }) => {
          const tag = tagOf(set.image);
          if (tag === undefined) return unclear(`image "${set.image}" names no version`, expected);
          const found = `image tag ${tag}, running ${version}`;
          if (!isTagOf(tag, version)) return fail(found, expected);
          const wanted = valuesTag(snapshot);
          if (wanted === undefined) return pass(found, expected);
          // A suspended release can hold a tag that nothing has applied yet: the flip would.
          const next = tagOf(`x:${wanted}`);
          if (next === undefined)
            return unclear(`server.image.tag "${wanted}" in the values names no version`, expected);
          return isTagOf(next, version)
            ? pass(found, expected)
            : fail(`server.image.tag ${next} in the values, running ${version}`, expected);
        }),
      );
    },
    remedy:
      "move first, upgrade afterwards: set server.image.tag to the tag that your registry has for the running version",
    source: "deprecation notice of file storage",
  },
  {
    id: "version-pinned",
    stage: "cutover",
    hazard: {
      ids: ["I12"],
      loss: "the cutover, or a rollback, takes the newest of a range of charts or images, and with it perhaps another OpenBao",
    },
    severity: "warn",
    waivable: true,
    observe: "server.image.tag and the chart's version in the release",
    judge: (snapshot) => {
      const expected = "a whole version in server.image.tag, or one exact chart version";
      return seenObject(snapshot.release, "the HelmRelease", expected, ({ chart, chartVersion }) => {
        const tag = valuesTag(snapshot);
        if (tag !== undefined) {
          const one = /^v?\d+\.\d+\.\d|@sha256:/.test(tag);
          return (one ? pass : fail)(`server.image.tag ${tag}`, expected);
        }
        const found = `chart ${chart} ${chartVersion}`.trim();
        return isExact(chartVersion) ? pass(found, expected) : fail(`${found}, and no tag`, expected);
      });
    },
    remedy: "set server.image.tag to your registry's tag of the version that runs, until the move has landed",
    source: "openbao#2846; deprecation notice of file storage",
  },
  {
    id: "image-present",
    stage: "network",
    hazard: {
      ids: ["F39"],
      loss: "a node that cannot pull the server's image holds up the stage that needs it",
    },
    severity: "warn",
    waivable: true,
    observe: "images that the kubelets hold, on the nodes where a server may be placed",
    judge: ({ statefulSet, nodes }) => {
      const expected = "the server's image on every node that may get a server";
      return seenObject(statefulSet, "the StatefulSet", expected, (set) =>
        seen(nodes, expected, (all) => {
          const fitting = fittingNodes(set, all);
          const image = fullName(set.image);
          const without = fitting.filter((node) => !node.images.map(fullName).includes(image));
          return problems(
            without.map((node) => node.name),
            `on ${amount(fitting.length, "node")}`,
            expected,
          );
        }),
      );
    },
    remedy:
      "nothing, when the nodes can pull it: step network-probe pulls it on each; a kubelet lists its 50 largest images",
    source: "docs/codes.md F39",
  },
];

/** True for one version of a chart: no range, and no chartRef, which says it elsewhere. */
export function isExact(chartVersion: string): boolean {
  return /^v?\d+\.\d+\.\d+(?:[-+]\S*)?$/.test(chartVersion);
}

/** server.image.tag of the release's values; undefined when it is left to the chart. */
export function valuesTag(snapshot: ClusterState): string | undefined {
  const tag = valueOr(snapshot.release, undefined)?.imageTag;
  if (tag === undefined || tag.kind === "absent" || tag.text === "") return undefined;
  return tag.text ?? tag.shown;
}

/** As a container runtime names it: with registry and tag. */
function fullName(image: string): string {
  const [first = ""] = image.split("/");
  const hosted = image.includes("/") && /[.:]|^localhost$/.test(first);
  const path = hosted ? image : `docker.io/${image.includes("/") ? "" : "library/"}${image}`;
  return /@|:[^/]+$/.test(path) ? path : `${path}:latest`;
}

function judgeVersion(version: string, expected: string) {
  const parts = /^v?(\d{1,4})\.(\d{1,4})\.(\d{1,4})/.exec(version);
  if (parts === null) return unclear(`version "${version}"`, expected);
  const [major, minor, patch] = parts.slice(1).map(Number) as [number, number, number];
  const fits = major === 2 && (minor === 4 || (minor === 5 && patch >= 1) || minor === 6);
  return fits ? pass(version, expected) : fail(version, expected);
}

/** A version without "v" and build part. */
export function plainVersion(version: string): string {
  return version.replace(/^v/, "").replace(/\+.*$/, "");
}

/** The version that an image's tag names, or undefined. */
export function tagOf(image: string): string | undefined {
  const name = image.replace(/@sha256:[0-9a-f]+$/, "");
  return versionIn(/:([^:/]+)$/.exec(name)?.[1] ?? "");
}

/** Without what a mirror adds, such as 2.4.0-corp1; but 2.4.0-rc1 is another version than 2.4.0. */
function versionIn(text: string): string | undefined {
  return /^v?(\d+(?:\.\d+)*(?:-(?:alpha|beta|rc|dev)[.\d]*)?)/.exec(text)?.[1];
}

/** Whether a tag's version is this one. One without a patch, such as 2.5, may be another patch on the next node. */
function isTagOf(tag: string, version: string): boolean {
  return tag === versionIn(version);
}
