import assert from "node:assert/strict";
import type { V1Container, V1PodSpec, V1StatefulSet } from "@kubernetes/client-node";
import { buildJob } from "../../../components/jobs/nodeJob.ts";
import { trialJob } from "../../../components/jobs/stepJobs.ts";
import { trialServerPort, type TrialPod } from "../../../components/jobs/trialPod.ts";
import { trialConfig } from "../../../components/openbao/config/loopbackConfig.ts";

const SELECTOR = {
  "app.kubernetes.io/name": "openbao",
  "app.kubernetes.io/instance": "bao",
  component: "server",
};
const BOUNDS = { podTimeoutSeconds: 1, copyTimeoutSeconds: 1, unsealTimeoutSeconds: 1 };

const at = (name: string, more = {}) => ({ name, mountPath: `/${name}`, ...more });
const names = (some: readonly { name: string }[] = []) => some.map(({ name }) => name);

interface Server {
  readonly server?: Partial<V1Container>;
  readonly pod?: Partial<V1PodSpec>;
  readonly labels?: Record<string, string>;
  readonly annotations?: Record<string, string>;
}

function tried({ server, pod, labels, annotations = {} }: Server, more: Partial<TrialPod> = {}) {
  const containers = [{ name: "openbao", image: "bao", ...server }, ...(pod?.containers ?? [])];
  const set: V1StatefulSet = {
    metadata: { name: "openbao" },
    spec: {
      selector: { matchLabels: SELECTOR },
      volumeClaimTemplates: [{ metadata: { name: "data" } }, { metadata: { name: "audit" } }],
      template: {
        metadata: { labels: { ...SELECTOR, ...labels }, annotations },
        spec: { ...pod, containers },
      },
    },
  };
  const trial = { autoUnseal: false, ...more };
  const job = trialJob(BOUNDS, {
    unsealMethod: trial.autoUnseal ? "itself" : "secret",
    trial,
    node: "node-1",
  });
  const { metadata, spec } = buildJob(set, job).spec!.template;
  return { metadata: metadata!, spec: spec!, step: spec!.containers[0]!, port: trialServerPort(set, trial) };
}

describe("the trial's pod, which is built from the server's pod (I11)", () => {
  it("keeps the server's variables, mounts, ServiceAccount token, mesh annotations and other pod fields", () => {
    const server = {
      env: [{ name: "SSL_CERT_FILE", value: "/ca/tls.crt" }],
      envFrom: [{ secretRef: { name: "cloud" } }],
      volumeMounts: [at("ca"), at("home")],
      workingDir: "/home",
    };
    const volumes = [
      { name: "ca", secret: { secretName: "ca" } },
      { name: "home", emptyDir: {} },
    ];
    const pod = { volumes, runtimeClassName: "kata", hostAliases: [{ ip: "10.0.0.9" }] };
    const annotations = { "linkerd.io/inject": "enabled", "iam.amazonaws.com/role": "bao" };
    const { step, spec, metadata } = tried({ server, pod, annotations, labels: { team: "a" } });
    assert.deepEqual([step.env![0], step.envFrom, step.workingDir], [server.env[0], server.envFrom, "/home"]);
    assert.deepEqual([step.volumeMounts!.slice(-2), spec.volumes!.slice(-2)], [server.volumeMounts, volumes]);
    assert.deepEqual([spec.runtimeClassName, spec.hostAliases], ["kata", pod.hostAliases]);
    assert.deepEqual({ ...metadata.annotations, ...annotations }, metadata.annotations);
    assert.deepEqual([metadata.labels!["team"], spec.automountServiceAccountToken], ["a", undefined]);
  });

  it("gives a seal that is a plugin to the test servers on Raft and on PebbleDB, with the init container that brings it", () => {
    const seal =
      'plugin_directory = "/plugins"\nplugin "kms" "hsm" {\n  command = "hsm"\n}\nseal "hsm" {\n  slot = "1"\n}\n';
    const source = `storage "pebbledb" {\n  path = "/openbao/data/pebbledb"\n}\n${seal}`;
    const options = { path: "/copy", nodeId: "a", address: "a:8201", maxEntryBytes: 1, rawStorage: false };
    const onPebbleDb = trialConfig(source, { ...options, oldStorage: "pebbledb" });
    for (const config of [trialConfig(source, options), onPebbleDb]) assert.ok(config.includes(seal), config);
    assert.match(onPebbleDb, /storage "pebbledb" \{\n {2}path = "\/copy"/);
    const pod = {
      volumes: [{ name: "plugins", emptyDir: {} }],
      initContainers: [{ name: "fetch", volumeMounts: [at("plugins")] }],
    };
    const { spec, step } = tried(
      { server: { volumeMounts: [at("plugins")] }, pod },
      { autoUnseal: true, config: seal },
    );
    assert.ok(names(spec.initContainers).includes("fetch") && names(step.volumeMounts).includes("plugins"));
  });

  it("lets plugins start, because it has the server's plugin settings and a writable root file system", () => {
    const source = 'plugin_directory = "/plugins"\nplugin_auto_download = true\n';
    const options = { path: "/raft", nodeId: "a", address: "a:8201", maxEntryBytes: 1, rawStorage: false };
    assert.ok(trialConfig(source, options).includes(source));
    assert.equal(tried({}).step.securityContext!.readOnlyRootFilesystem, false);
  });

  it("resolves variables for the pod's name to openbao-0, and those for the server's resources to the script's container", () => {
    const limit = (containerName: string) => ({
      resourceFieldRef: { containerName, resource: "limits.memory" },
    });
    const env = [
      { name: "HOSTNAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      { name: "GOMEMLIMIT", valueFrom: limit("openbao") },
    ];
    assert.deepEqual(tried({ server: { env } }).step.env!.slice(0, 2), [
      { name: "HOSTNAME", value: "openbao-0" },
      { name: "GOMEMLIMIT", valueFrom: limit("step") },
    ]);
  });

  it("has none of the server's hooks, probes, ports, arguments, or CPU and memory settings", () => {
    const exec = { exec: { command: ["unseal"] } };
    const server = {
      args: ["serve"],
      lifecycle: { postStart: exec },
      livenessProbe: exec,
      readinessProbe: exec,
      ports: [{ containerPort: 8200, hostPort: 8200 }],
      resources: { requests: { cpu: "2" }, limits: { memory: "1Gi", "example.com/tpm": "1" } },
    };
    const { step } = tried({ server }, { autoUnseal: true });
    assert.doesNotMatch(JSON.stringify(step), /unseal|serve"|8200/);
    assert.deepEqual(step.resources, { limits: { "example.com/tpm": "1" } });
  });

  it("keeps the labels that NetworkPolicies select, unless a Service or the server's anti-affinity would then match it", () => {
    const ofChart = (...given: Parameters<typeof tried>) =>
      Object.keys(SELECTOR).filter((name) => name in tried(...given).metadata.labels!);
    const [name = "", instance = ""] = Object.keys(SELECTOR);
    assert.deepEqual(ofChart({}, { services: [SELECTOR, {}] }), [name, instance]);
    assert.deepEqual(ofChart({}, { services: [{ [name]: "openbao" }] }), [instance]);
    const labelSelector = { matchExpressions: [{ key: instance, operator: "Exists" }] };
    const apart = {
      requiredDuringSchedulingIgnoredDuringExecution: [{ labelSelector, topologyKey: "host" }],
    };
    const pod = { affinity: { podAntiAffinity: apart } };
    assert.deepEqual(
      [ofChart({ pod }), Object.keys(tried({ pod }).spec.affinity!)],
      [[name], ["nodeAffinity"]],
    );
  });

  it("drops the annotations that would get it scraped, backed up, published or given the server's IP address", () => {
    const annotations = Object.fromEntries(
      [
        "prometheus.io/scrape",
        "pre.hook.backup.velero.io/command",
        "cni.projectcalico.org/ipAddrs",
        "external-dns.alpha.kubernetes.io/hostname",
        "consul.hashicorp.com/connect-inject",
        "descheduler.alpha.kubernetes.io/evict",
        "container.apparmor.security.beta.kubernetes.io/logs",
      ].map((name) => [name, "theirs"]),
    );
    assert.ok(!Object.values(tried({ annotations }).metadata.annotations!).includes("theirs"));
  });

  it("keeps hostNetwork only for auto-unseal, and then listens on another port than the server", () => {
    const seen = [true, false].map((autoUnseal) => tried({ pod: { hostNetwork: true } }, { autoUnseal }));
    assert.deepEqual(
      seen.map(({ spec, port }) => [spec.hostNetwork, port]),
      [
        [true, 18_200],
        [false, 8200],
      ],
    );
  });
});

describe("the server's sidecars and init containers in the trial (I11)", () => {
  const server = { volumeMounts: ["data", "audit", "plugins", "token", "host"].map((name) => at(name)) };
  const pod = {
    securityContext: { runAsUser: 0 },
    volumes: [
      ...["plugins", "token", "work"].map((name) => ({ name, emptyDir: {} })),
      { name: "host", hostPath: { path: "/keys" } },
    ],
    initContainers: [
      { name: "chown", volumeMounts: [at("data")] },
      { name: "register" },
      { name: "fetch", volumeMounts: [at("work")] },
      { name: "step", volumeMounts: [at("work"), at("plugins"), at("data"), at("host")] },
      { name: "agent", restartPolicy: "Always", volumeMounts: [at("token")] },
    ],
    containers: [
      { name: "unsealer", env: [{ name: "BAO_ADDR", value: "http://127.0.0.1:8200" }] },
      { name: "backup", volumeMounts: [at("data"), at("audit")] },
      { name: "proxy", args: ["--listen=:8300"], ports: [{ containerPort: 8300, hostPort: 8300 }] },
    ],
  };
  const running = ({ spec }: ReturnType<typeof tried>) =>
    names([...spec.initContainers!, ...spec.containers.slice(1)]);

  it("run only if they fill a volume that the server mounts, so those that unseal, back up or register do not", () => {
    const found = tried({ server, pod });
    assert.deepEqual([running(found), found.port], [["fetch", "server-step"], 8200]);
  });

  it("also run if the seal uses their port or folder, and the test server then listens on another port", () => {
    const env = [{ name: "TRANSIT_ADDR", value: "http://localhost:8300" }];
    const config = 'seal "transit" { token = "file:///token/bao" }';
    const found = tried({ server: { ...server, env }, pod }, { autoUnseal: true, config });
    assert.deepEqual([running(found), found.port], [["fetch", "server-step", "agent", "proxy"], 18_200]);
    assert.equal(found.spec.containers[1]!.ports, undefined);
  });

  it("cannot write to any persistent volume or hostPath, even if the user lists them in the config", () => {
    const containers = names([...pod.initContainers, ...pod.containers]);
    const { spec } = tried({ server, pod }, { containers });
    const lasting = names(spec.volumes!.filter((one) => one.persistentVolumeClaim ?? one.hostPath));
    const written = [...spec.initContainers!, ...spec.containers].flatMap(({ name, volumeMounts = [] }) =>
      volumeMounts
        .filter((one) => lasting.includes(one.name) && !one.readOnly)
        .map((one) => name + one.mountPath),
    );
    assert.deepEqual([lasting, written], [["data", "host"], ["step/openbao/data"]]);
    assert.equal(new Set(names(spec.volumes)).size, spec.volumes!.length);
  });

  it("share an empty data volume with a test server that imitates a new server, while the script has the real one", () => {
    const volumeMounts = [{ name: "data", mountPath: "/openbao/data" }];
    const found = tried({ server: { volumeMounts }, pod }, { newServer: { prepared: ["data"] } });
    const pathsOf = (volume: string) =>
      [...found.spec.initContainers!, found.step].flatMap(({ name, volumeMounts = [] }) =>
        volumeMounts.filter((one) => one.name === volume).map(({ mountPath }) => name + mountPath),
      );
    assert.deepEqual(pathsOf("server-data"), ["chown/data", "server-step/data", "step/openbao/data"]);
    assert.deepEqual(pathsOf("data"), ["step/openbao/first-data", "step/openbao/source"]);
    assert.deepEqual(found.step.env?.at(-1), { name: "MIGRATION_DATA_FOLDER", value: "/openbao/first-data" });
  });

  it("do not run for a new server's volume on which the server needs no file", () => {
    const volumeMounts = [{ name: "data", mountPath: "/openbao/data" }];
    assert.deepEqual(running(tried({ server: { volumeMounts }, pod }, { newServer: { prepared: [] } })), []);
  });

  it("keep the user of the server's pod, even root, while the script runs as a non-root user", () => {
    const { spec } = tried({ server, pod });
    const users = [spec, spec.initContainers![0]!].map(({ securityContext: own }) => [
      own!.runAsUser,
      own!.runAsNonRoot,
    ]);
    assert.deepEqual(users, [
      [100, true],
      [0, false],
    ]);
  });
});
