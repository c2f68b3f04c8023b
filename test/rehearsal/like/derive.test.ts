import assert from "node:assert/strict";
import * as fc from "fast-check";
import { textAt } from "../../../components/cluster/fields.ts";
import { configMap } from "../../../components/openbao/config/mergedConfig.ts";
import { auditDevices, listenerTls } from "../../../components/openbao/config/serverConfig.ts";
import { derive } from "../../../rehearsal/like/derive.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { valuesOf } from "../../../rehearsal/source/sourceServer.ts";
import { PLAIN_CONFIG, productionOf, type Parts } from "./productionOf.ts";

const CLAIMS = ["data", "audit"].map((name) => ({ metadata: { name } }));
const TLS = PLAIN_CONFIG.replace("tls_disable = 1", 'tls_cert_file = "/a" tls_key_file = "/b"');

/** Returns the options of the rehearsal, and the Helm values with which its source is installed. */
function sourceLike(parts: Parts = {}) {
  const derived = derive(productionOf(parts), "2026-11-24");
  const options = parseOptions([...derived.words, "--like", "prod"]);
  const { storage, mode, seal, hook, probe, names, tls } = options;
  const values = valuesOf({ storage, mode, seal, hook, probe, names, tls, like: derived.values });
  const server = values["server"] as Record<string, unknown>;
  const config = textAt(server, "ha", "raft", "config") ?? textAt(server, "standalone", "config") ?? "";
  return { derived, options, server, config, listed: derived.notRehearsed.join("\n") };
}

/** Returns a production set-up that has `secret` in every place in which a user might have a credential. */
function plantedWith(secret: string): Parts {
  const serverConfig = `# ${secret}
ui = "${secret}"
cache_size = "${secret}"
api_addr = "https://${secret}.example.org"
plugin_directory = "/${secret}"
"${secret}" = true
listener "tcp" {
  address = "${secret}:8200"
  tls_cert_file = "/${secret}" tls_key_file = "/${secret}" tls_min_version = "${secret}"
  http_read_timeout = ["${secret}"]
  custom_response_headers { "default" = { "X-Key" = ["${secret}"] } }
}
listener "unix" { address = "/${secret}" }
storage "file" { path = "/${secret}" }
seal "awskms" { access_key = "${secret}" kms_key_id = "${secret}" }
telemetry { circonus_api_token = "${secret}" }
service_registration "consul" { token = "${secret}" }
plugin "secret" "${secret}" { image = "${secret}" }
audit "file" "one" { description = "${secret}" options { file_path = "/${secret}" prefix = "${secret}" format = "${secret}" } }
audit "socket" "two" { options { address = "${secret}:514" } }
audit "http" "three" { options { uri = "https://${secret}" headers = "${secret}" } }
`;
  const named = [{ name: secret, image: secret, args: [secret] }];
  const path = `/v1/sys/health?standbyok=true&token=${secret}`;
  return {
    serverConfig,
    seal: { type: secret, clusterId: secret },
    chart: { values: { secret } },
    config: {
      context: secret,
      tokenFile: `/${secret}`,
      waivers: [{ check: "audit-room", reason: secret, expires: "2027-01-01" }],
    },
    labels: { [secret]: secret },
    metadata: { labels: { secret }, annotations: { "meta.helm.sh/release-name": "bao", secret } },
    spec: { podManagementPolicy: secret, updateStrategy: { type: secret }, serviceName: secret },
    pod: {
      initContainers: named,
      imagePullSecrets: named,
      serviceAccountName: secret,
      hostAliases: [{ hostnames: [secret] }],
      terminationGracePeriodSeconds: secret,
      volumes: [{ name: secret, secret: { secretName: secret } }],
    },
    server: {
      image: `${secret}.example.org/${secret}/openbao:2.4.0-9${secret}`,
      args: [secret],
      env: [
        { name: "AWS_SECRET_ACCESS_KEY", value: secret },
        { name: secret, value: "x" },
      ],
      envFrom: [{ secretRef: { name: secret } }],
      volumeMounts: [{ name: secret, mountPath: `/${secret}` }],
      lifecycle: { postStart: { exec: { command: ["sh", "-c", `bao operator unseal ${secret}`] } } },
      readinessProbe: { httpGet: { path, httpHeaders: [{ value: secret }] }, periodSeconds: secret },
      livenessProbe: { httpGet: { path }, exec: { command: [secret] } },
    },
  };
}

describe("the source server that rehearse --like derives from production", () => {
  it("contains none of production's credentials, wherever they are, with a server config in HCL or in JSON", async () => {
    const secrets = fc.stringMatching(/^[a-z][0-9][a-zA-Z0-9]{14,30}$/);
    await fc.assert(
      fc.property(secrets, fc.boolean(), (secret, asJson) => {
        const parts = plantedWith(secret);
        const serverConfig = asJson ? JSON.stringify(configMap(parts.serverConfig!)) : parts.serverConfig;
        const all = JSON.stringify(sourceLike({ ...parts, serverConfig }));
        assert.ok(!all.toLowerCase().includes(secret.toLowerCase()));
      }),
      { seed: 1, numRuns: 10 },
    );
  });

  it("comes with a list of every production setting that was left out, by name or as a count", () => {
    const { listed } = sourceLike(plantedWith("s3cr3tOfProduction"));
    for (const left of [
      "the key service of your seal: the rehearsal uses its own static seal",
      "server config: ui, cache_size, api_addr, plugin_directory, telemetry, plugin, 1 with other names",
      "listener: tls_min_version, http_read_timeout, custom_response_headers",
      "audit devices: prefix, format, address, uri, headers",
      "1 more listener",
      "the storage path",
      "environment variables: AWS_SECRET_ACCESS_KEY, 1 with other names",
      "the liveness probe",
      "postStart hook",
      "envFrom",
      "sidecars and init containers: 1",
      "1 more mount",
    ])
      assert.ok(listed.includes(left), `${left} in\n${listed}`);
  });

  it("copies disable_cache only if it turns the cache off", () => {
    const like = (value: boolean) =>
      sourceLike({ serverConfig: `disable_cache = ${value}\n${PLAIN_CONFIG}` });
    assert.match(like(true).config, /disable_cache = true/);
    assert.doesNotMatch(like(false).config, /disable_cache/);
    assert.match(like(false).listed, /server config: disable_cache/);
  });

  it("copies production's versions, delivery, replicas, seal, audit devices, TLS, probe and harmless settings", () => {
    const audit =
      'audit "file" "a/" { options { file_path = "stdout" hmac_accessor = false } }\naudit "socket" "b" {}';
    const path = "/v1/sys/health?standbyok=true&sealedcode=204";
    const { derived, options, server, config } = sourceLike({
      serverConfig: `ui = false\n${TLS.replace("{", '{ tls_min_version = "tls13"')}${audit}`,
      config: { unseal: "people", replicas: 5, performanceMultiplier: 2 },
      spec: { podManagementPolicy: "Parallel", volumeClaimTemplates: CLAIMS },
      labels: { "helm.sh/chart": "openbao-0.28.1_1a2b" },
      server: {
        image: "mirror.example.org/openbao-ubi:2.5.5-corp1",
        readinessProbe: { httpGet: { path }, periodSeconds: 2 },
      },
    });
    assert.deepEqual(
      [derived.openbao, derived.chart, derived.config.performanceMultiplier],
      ["2.5.5", "0.28.1", 2],
    );
    const { delivery, names, replicas, seal, keys } = options;
    assert.deepEqual([delivery, names.helm, replicas, keys], ["helm", "bao", 5, 2000]);
    assert.deepEqual(seal, { kind: "people", shares: 5, threshold: 3 });
    assert.deepEqual(auditDevices(config), [
      { type: "file", path: "a/", file_path: "stdout" },
      { type: "socket", path: "b" },
    ]);
    assert.equal(listenerTls(config).enabled, true);
    assert.match(config, /^ui = false[^]*tls_min_version = "tls13"[^]*hmac_accessor = "false"/);
    assert.deepEqual(server["readinessProbe"], { enabled: true, path, periodSeconds: 2 });
    assert.deepEqual([server["podManagementPolicy"], server["affinity"]], ["Parallel", ""]);
    assert.equal(textAt(server, "image", "repository"), "openbao/openbao-ubi");
  });

  it("has no audit device, audit volume, probe path or postStart hook if production has none", () => {
    const { server, config } = sourceLike();
    assert.deepEqual(auditDevices(config), []);
    assert.deepEqual([server["readinessProbe"], server["postStart"]], [{ enabled: true }, undefined]);
    assert.deepEqual(server["auditStorage"], { enabled: false, size: "1Gi" });
  });

  for (const [what, parts, words] of [
    ["a cloud KMS seal", { seal: { type: "gcpckms" } }, "--seal static"],
    ["a transit seal", { seal: { type: "transit" } }, "--seal transit"],
    [
      "a KMS seal in its config and a server that does not answer",
      { seal: null, serverConfig: `${PLAIN_CONFIG}seal "awskms" {}` },
      "--seal static",
    ],
    [
      "key holders and a server that does not answer",
      { seal: null, config: { unseal: "people" } },
      "--seal people:5/3",
    ],
    ["a key file", { config: { keyFile: "init.txt" } }, "--seal file:5/3"],
    [
      "a postStart hook with a short wait",
      { server: { lifecycle: { postStart: { exec: { command: ["sleep 5; unseal"] } } } } },
      "shamir:5/3 --hook once",
    ],
    [
      "a postStart hook with a long wait",
      { server: { lifecycle: { postStart: { exec: { command: ["sleep 90; unseal"] } } } } },
      "--hook retry",
    ],
    ["an external delivery tool", { config: { delivery: "external" } }, "--delivery external --carry"],
    [
      "settings for stage harden in its config",
      { config: { harden: { rootToken: "revoke" } } },
      "--harden static",
    ],
    [
      "an image tag without a patch version",
      { server: { image: "openbao:2.5" }, seal: { version: "2.5.5" } },
      "--openbao 2.5.5",
    ],
    ["a very large store", { entries: 9_000_000 }, "--keys 200000"],
  ] as const)
    it(`is started with ${words} if production has ${what}`, () =>
      assert.match(sourceLike(parts).derived.words.join(" "), new RegExp(words)));

  it("is on Raft, with production's audit devices, if the migration method starts from Raft", () => {
    const serverConfig = `${PLAIN_CONFIG.replace("file", "raft")}audit "file" "log" {}`;
    const { options, config } = sourceLike({
      serverConfig,
      config: { carry: "none", snapshot: { file: "a.snap" } },
    });
    assert.deepEqual([options.method, options.storage, options.randomIds], ["none", "raft", true]);
    assert.match(config, /storage "raft"[^]*audit "file" "log"/);
  });

  it("copies the chart's mode of one Raft node, and whether its id is named", () => {
    const config = { carry: "none", snapshot: { file: "a.snap" } };
    const shape = (hasActiveService: boolean, setting: string) => {
      const serverConfig = PLAIN_CONFIG.replace('"file" {', `"raft" {\n${setting}\n`);
      const { options } = sourceLike({ serverConfig, config, hasActiveService });
      return [options.mode, options.randomIds];
    };
    assert.deepEqual(shape(true, ""), ["ha", true]);
    assert.deepEqual(shape(false, 'node_id = "first"'), ["standalone", false]);
    assert.equal(sourceLike({ hasActiveService: true }).options.mode, undefined);
  });

  it("is on PebbleDB, in the chart's folder, if production is", () => {
    const { options, config } = sourceLike({ serverConfig: PLAIN_CONFIG.replace("file", "pebbledb") });
    assert.deepEqual([options.method, options.storage], ["migrate", "pebbledb"]);
    assert.match(config, /storage "pebbledb" \{\s+path = "\/openbao\/data\/pebbledb"/);
  });

  it("is on file storage if production has already migrated from file storage to Raft", () => {
    assert.equal(sourceLike({ serverConfig: PLAIN_CONFIG.replace("file", "raft") }).options.storage, "file");
  });

  it("uses delivery argocd if production does, leaves out stage harden, and recognises the version of an aliased chart", () => {
    const config = {
      delivery: "argocd",
      harden: { rootToken: "revoke" },
      helmRelease: { dependency: "bao" },
    };
    const { options, derived, listed } = sourceLike({ config, labels: { "helm.sh/chart": "bao-0.29.2" } });
    assert.deepEqual([options.delivery, options.harden, derived.chart], ["argocd", undefined, "0.29.2"]);
    assert.match(listed, /^stage harden$[^]*^the settings of Argo CD, and your Git repository$/m);
  });

  it("keeps production's unexpired waivers, except the waiver of the check rehearsal-evidence", () => {
    const waivers = [
      ["audit-room", "2026-11-24"],
      ["clock-skew", "2026-11-23"],
      ["rehearsal-evidence", "2027-01-01"],
    ].map(([check, expires]) => ({ check, expires, reason: "known" }));
    assert.deepEqual(
      sourceLike({ config: { waivers } }).derived.config.waivers.map(({ check }) => check),
      ["audit-room"],
    );
  });

  for (const [what, parts, why] of [
    [
      "no volume claim template for the data",
      { spec: { volumeClaimTemplates: [] } },
      /volume claim templates/,
    ],
    ["a TCP readiness probe", { server: { readinessProbe: { tcpSocket: {} } } }, /tcpSocket/],
    [
      "another chart than the official one",
      { labels: { "helm.sh/chart": "vault-0.29.2" } },
      /official chart/,
    ],
    ["a syslog audit device", { serverConfig: `${PLAIN_CONFIG}audit "syslog" "s" {}` }, /audit device 1/],
    [
      "template characters in an audit device's path",
      { serverConfig: `${PLAIN_CONFIG}audit "file" "a b{" {}` },
      /audit device 1/,
    ],
    [
      "no known OpenBao version",
      { server: { image: "openbao:latest" }, seal: null },
      /not a full version number/,
    ],
  ] as const)
    it(`is refused at once if production has ${what}, because the rehearsal's evidence would not count`, () =>
      assert.throws(() => sourceLike(parts), why));
});
