// Each test breaks one thing that a running server no longer needs but its next pod does, and asks the
// program to replace the pod. The API server, the scheduler and the kubelet are real.
import assert from "node:assert/strict";
import type { V1Pod } from "@kubernetes/client-node";
import { Journal } from "../../../components/cluster/journal.ts";
import { kubeClient, removeIfExists, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { podsPath, secretsPath, statefulSetsPath } from "../../../components/cluster/paths.ts";
import { sealStatusIfUp } from "../../../components/openbao/openBaoStatus.ts";
import { until } from "../../../components/run/until.ts";
import { replacePod } from "../../../components/server/podControl.ts";
import { proveSuccessors } from "../../../components/server/successor/prove.ts";
import { MARK } from "../../../rehearsal/cluster/healMachine.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { refuses } from "../../support/refuses.ts";

const SECONDS = 120;
const namespace = `nextpodtest-${process.pid}`;
const [PODS, SET] = [podsPath(namespace), `${statefulSetsPath(namespace)}/openbao`];
const image = "quay.io/openbao/openbao:2.4.0";
const labels = { component: "server" };
const INIT = { name: "prepare", image, command: ["true"], envFrom: [{ secretRef: { name: "login" } }] };
const SERVER = { name: "openbao", image, command: ["bao", "server", "-dev", "-dev-no-store-token"] };
const rule = (matchLabels: object) => ({
  requiredDuringSchedulingIgnoredDuringExecution: [
    { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels } },
  ],
});
const SPEC = {
  terminationGracePeriodSeconds: 1,
  securityContext: { runAsUser: 100, runAsNonRoot: true },
  affinity: { podAntiAffinity: rule(labels) },
  initContainers: [INIT],
  containers: [SERVER],
};

/** Changes of the pod template that the running pod does not have yet, each with the expected refusal. */
const PENDING: Readonly<Record<string, readonly [object, RegExp]>> = {
  "an image that the node cannot pull": [
    { initContainers: [{ ...INIT, image: "gone:1", imagePullPolicy: "Never" }] },
    /container prepare from the image gone:1 \(ErrImageNeverPull/,
  ],
  "a sidecar that runs as root despite runAsNonRoot": [
    { containers: [SERVER, { name: "side", image, securityContext: { runAsUser: 0 } }] },
    /container side .*non-root/,
  ],
  "resource requests that no node has room for": [
    { containers: [{ ...SERVER, resources: { requests: { memory: "900Ti" } } }] },
    /no node for openbao-0: .*Insufficient memory/,
  ],
  "a required affinity to a pod that does not exist": [
    { affinity: { podAffinity: rule({ app: "gone" }) } },
    /pod affinity rules/,
  ],
};

describe("the proof, before a server's pod is replaced, that its next pod can start", function () {
  this.timeout(3 * SECONDS * 1000);
  let kube: KubeClient;
  let pod: V1Pod & KubeObject;
  const fixture = new StepFixture("restart-nodes");
  const context = () => ({
    ...fixture.with({ namespace, podTimeoutSeconds: SECONDS }),
    kube,
    journal: new Journal(kube, namespace, "tester"),
    bao: (name: string) => openBaoInPod(kube, configOf({ namespace }), name),
  });
  const createSecret = () => kube.create<KubeObject>(secretsPath(namespace), { metadata: { name: "login" } });
  const setTemplate = (spec: object) => kube.mergePatch(SET, { spec: { template: { spec } } });
  const uids = async () => (await kube.list(PODS)).map(({ metadata }) => metadata?.uid);

  async function untilServing(): Promise<void> {
    await until("the server to be unsealed", SECONDS, async () => {
      pod = (await kube.find(`${PODS}/openbao-0`)) ?? {};
      const status = pod.status?.phase === "Running" && (await sealStatusIfUp(context().bao("openbao-0")));
      return status && !status.sealed ? { value: true } : { seen: String(pod.status?.phase) };
    });
  }

  async function keepsPod(hazard: string, words: RegExp): Promise<void> {
    await refuses(replacePod(context(), "openbao-0", pod.metadata!.uid!), hazard, words);
    assert.deepEqual(await uids(), [pod.metadata!.uid]);
  }

  before(async () => {
    const config = new KubeConfig();
    config.loadFromFile(cacheDir("cluster", "admin.kubeconfig"));
    kube = kubeClient(config);
    await kube.create<KubeObject>("/api/v1/namespaces", { metadata: { name: namespace } });
    await createSecret();
    const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Mi" } } };
    await kube.create(statefulSetsPath(namespace), {
      metadata: { name: "openbao" },
      spec: {
        selector: { matchLabels: labels },
        updateStrategy: { type: "OnDelete" },
        template: { metadata: { labels }, spec: SPEC },
        volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
      },
    });
    await untilServing();
  });

  afterEach(() =>
    setTemplate({
      ...SPEC,
      affinity: { ...SPEC.affinity, podAffinity: null },
      serviceAccountName: "default",
    }),
  );
  after(() => removeIfExists(kube, `/api/v1/namespaces/${namespace}`));

  for (const [title, [spec, words]] of Object.entries(PENDING))
    it(`keeps the running pod if the next pod has ${title}`, async () => {
      await setTemplate(spec);
      await keepsPod("F117", words);
    });

  it("keeps the running pod if the ServiceAccount is gone", async () => {
    await setTemplate({ serviceAccountName: "gone" });
    await keepsPod("F59", /serviceaccount "gone" not found/);
  });

  it("keeps the running pod if an init container's Secret is gone", async () => {
    await kube.remove(secretsPath(namespace, "login"));
    await keepsPod("F117", /init container prepare needs Secret login/).finally(createSecret);
  });

  it("keeps the running pod if the node of its volume is cordoned", async () => {
    const cordon = (is: true | null) =>
      kube.mergePatch(`/api/v1/nodes/${pod.spec!.nodeName}`, {
        metadata: { annotations: { [MARK]: is && "true" } },
        spec: { unschedulable: is },
      });
    await cordon(true);
    await keepsPod("F117", /is cordoned[^]*uncordon/).finally(() => cordon(null));
  });

  it("creates every container of its test pod on the server's node, but starts none", async () => {
    await until("the cordon's taint to be removed", SECONDS, async () =>
      JSON.stringify(await kube.get(`/api/v1/nodes/${pod.spec!.nodeName}`)).includes("/unschedulable")
        ? { seen: "the taint" }
        : { value: true },
    );
    let tested: V1Pod | undefined;
    const remove: KubeClient["remove"] = async (path, body) => {
      tested = await kube.get<V1Pod & KubeObject>(path);
      await kube.remove(path, body);
    };
    await proveSuccessors(
      { ...context(), kube: Object.assign(Object.create(kube) as KubeClient, { remove }) },
      ["openbao-0"],
    );
    const ends = tested?.status?.containerStatuses?.map(({ name, state }) => [
      name,
      state?.terminated?.reason,
    ]);
    assert.deepEqual(ends, [
      ["openbao", "StartError"],
      ["prepare", "StartError"],
    ]);
    assert.equal(tested?.spec?.nodeName, pod.spec!.nodeName);
  });

  it("succeeds if the next pod requests slightly more resources than the running one", async () => {
    await setTemplate({ containers: [{ ...SERVER, resources: { requests: { cpu: "1m", memory: "1Mi" } } }] });
    await proveSuccessors(context(), ["openbao-0"]);
    assert.doesNotMatch(fixture.said.join("\n"), /not proven/);
  });

  it("lets the pod be replaced if nothing is missing", async () => {
    const old = pod.metadata!.uid!;
    await replacePod(context(), "openbao-0", old);
    await untilServing();
    assert.notEqual(pod.metadata!.uid, old);
    assert.doesNotMatch(fixture.said.join("\n"), /not proven/);
  });
});
