import assert from "node:assert/strict";
import {
  editSet,
  findingOf,
  giveUp,
  IMAGE,
  managedBy,
  patchUi,
  recordObject,
  serverSet,
  TYPE_FIELD,
  UI,
  uiService,
} from "../../../support/fixtures/editedRelease";
import { HelmFixture } from "../../../support/fixtures/helmFixture";
import { POD, RELEASE, STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext";

const helm = (): HelmFixture => new HelmFixture("stop");
const NEWER = { image: `${IMAGE}:2.6.2` };

describe("edits that a Helm upgrade would undo", () => {
  it("names both values, and keeps the node port with the installed chart", async () => {
    const finding = await findingOf(patchUi(helm()));
    assert.match(finding, /^Service openbao-ui: spec.type is NodePort, and would become ClusterIP\n/);
    assert.match(finding, /serviceNodePort: 30820.*upgrade openbao CHART --version=0.29.2 --reuse-values/s);
  });

  it("prints an upgrade that keeps the followers which Helm's values do not count yet", async () =>
    assert.match(
      await findingOf(patchUi(helm().statefulSet(3))),
      /--reuse-values .* --set=server.ha.replicas=3/,
    ));

  const env = [{ name: "A", value: "a" }];
  const FOUND: readonly (readonly [title: string, recorded: object, live: object, words: RegExp])[] = [
    [
      "a raised limit",
      { resources: { limits: { memory: "1Gi" } } },
      { resources: { limits: { memory: "2Gi" } } },
      /limits:\s+memory: 2Gi/,
    ],
    ["a removed probe", { livenessProbe: { periodSeconds: 2 } }, {}, /livenessProbe:\s+enabled: false/],
    [
      "a slower probe",
      { readinessProbe: { timeoutSeconds: 3 } },
      { readinessProbe: { timeoutSeconds: 9 } },
      /timeoutSeconds: 9/,
    ],
    [
      "a mirrored image",
      {},
      { image: "mirror.example:5000/bao:2.4.0" },
      /registry: mirror.example:5000\s+repository: bao.*discardEdits/s,
    ],
    [
      "an added argument",
      { args: ["a"] },
      { args: ["a", "hunter2"] },
      /args\[1\] is a hidden text, and would become absent/,
    ],
    [
      "a changed variable",
      { env },
      { env: [{ name: "A", value: "hunter2" }] },
      /env\[A\].value is a hidden text/,
    ],
    ["a removed variable", { env: [...env, { name: "B", value: "hunter2" }] }, { env }, /env\[B\] is absent/],
  ];
  for (const [title, recorded, live, words] of FOUND)
    it(`finds ${title}, and shows no secret`, async () => {
      const finding = await findingOf(editSet(helm(), serverSet(recorded), serverSet(live)));
      assert.match(finding, words);
      assert.doesNotMatch(finding, /hunter2/);
    });

  it("passes added items and fields, other units, restart markers and the replicas", async () => {
    const recorded = serverSet(
      { env: [...env, { name: "A", value: "b" }], resources: { limits: { cpu: "1000m" } } },
      { hostNetwork: false },
    );
    const more = [
      { name: "STAKATER_X", value: "1" },
      ...env,
      { name: "A", value: "b" },
      { name: "B", value: "b" },
    ];
    const live = serverSet(
      { env: more, resources: { limits: { cpu: "1", memory: "1Gi" } } },
      { tolerations: [{ key: "a" }] },
    );
    const fixture = editSet(helm(), recorded, live);
    fixture.kube.patch(STATEFUL_SET, { spec: { replicas: 3 } });
    assert.equal(await findingOf(fixture), "");
    assert.deepEqual(fixture.kube.writes, []);
  });

  it("finds an added key of an atomic map only with server-side apply", async () => {
    const [recorded, live] = [
      serverSet({}, { nodeSelector: { a: "1" } }),
      serverSet({}, { nodeSelector: { a: "1", b: "2" } }),
    ];
    assert.equal(await findingOf(editSet(helm(), recorded, live)), "");
    assert.match(
      await findingOf(editSet(helm(), recorded, live, { applyMethod: "ssa" })),
      /nodeSelector.b is 2/,
    );
  });

  it("passes the selector that a killed run has left narrowed", async () => {
    const fixture = recordObject(helm(), uiService({ selector: { a: "1" } }), { applyMethod: "ssa" });
    fixture.kube.put(UI, uiService({ selector: { a: "1", "openbao-active": "true" } }));
    assert.equal(await findingOf(fixture), "");
  });

  it("finds an added variable if Flux replaces the objects", async () => {
    const fixture = editSet(
      new StepFixture("stop"),
      serverSet({ env }),
      serverSet({ env: [...env, { name: "B" }] }),
    );
    assert.equal(await findingOf(fixture), "");
    fixture.kube.patch(RELEASE, { spec: { upgrade: { force: true } } });
    assert.match(await findingOf(fixture), /env\[B\]/);
  });

  it("finds a deleted object, and passes one that the user may not read", async () => {
    const fixture = recordObject(helm(), uiService());
    assert.match(await findingOf(fixture), /Service openbao-ui was deleted/);
    fixture.kube.fail("get", UI, 403);
    assert.equal(await findingOf(fixture), "");
  });

  it("finds a rule that was added to an Ingress, which it may only list", async () => {
    const path = "/apis/networking.k8s.io/v1/namespaces/openbao/ingresses/openbao";
    const ingress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", metadata: { name: "openbao" } };
    const fixture = recordObject(helm(), { ...ingress, spec: { rules: [{ host: "a" }] } });
    fixture.kube
      .put(path, { ...ingress, spec: { rules: [{ host: "a" }, { host: "b" }] } })
      .fail("get", path, 403);
    assert.match(await findingOf(fixture), /spec.rules\[1\] is {"host":"b"}/);
  });

  it("names the settings of an edited server config, without a credential", async () => {
    const data = { "extraconfig-from-values.hcl": "ui = false" };
    const fixture = recordObject(helm(), {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "openbao-config" },
      data,
    });
    assert.equal(await findingOf(fixture.serverConfig("# A comment.\nui  = false\n")), "");
    const finding = await findingOf(
      fixture.serverConfig('ui = true\nseal "transit" {\n  token = "hunter2"\n}'),
    );
    assert.match(
      finding,
      /with ui = true, seal, token, and would become a config with ui = false.*server.standalone.config/s,
    );
    assert.doesNotMatch(finding, /hunter2/);
  });

  it("passes a change that a webhook repeats in the dry run", async () => {
    const fixture = patchUi(helm());
    fixture.kube.answer("mergePatch", UI, () => fixture.kube.peek(UI));
    assert.equal(await findingOf(fixture), "");
  });

  it("tells a webhook from a person by the field manager if it may not dry-run", async () => {
    const fixture = patchUi(helm());
    fixture.kube.fail("mergePatch", UI, 403).patch(UI, managedBy("helm", TYPE_FIELD));
    assert.equal(await findingOf(fixture), "");
    fixture.kube.patch(UI, managedBy("kubectl-patch", TYPE_FIELD));
    assert.match(await findingOf(fixture), /spec.type/);
  });

  for (const [probe, remedy] of [
    [
      { httpGet: { path: "/v1/sys/health", port: 8200 } },
      /patch statefulset openbao --type=json -p .*"replace","path":"\/spec\/template\/spec\/containers\/0\/readinessProbe","value":\{"httpGet"/,
    ],
    [
      { exec: { command: ["login", "hunter2"] } },
      /remove what was put in its place[^]*edit statefulset openbao/,
    ],
  ] as const)
    it(`cannot give up an edit on which the apply would fail, and says how to undo it: ${Object.keys(probe)}`, async () => {
      const edited = serverSet({ readinessProbe: { tcpSocket: { port: 8200 } }, workingDir: "/a" });
      const fixture = editSet(helm(), serverSet({ readinessProbe: probe, workingDir: "/b" }), edited);
      const why =
        "spec.template.spec.containers[0].readinessProbe.tcpSocket: Forbidden: more than 1 handler type";
      fixture.kube.fail("mergePatch", STATEFUL_SET, 422, why);
      giveUp(fixture, await findingOf(fixture));
      const finding = await findingOf(fixture);
      assert.match(
        finding,
        /cannot be given up, because Kubernetes would reject the upgrade: .*1 handler type/,
      );
      assert.match(finding, remedy);
      assert.doesNotMatch(finding, /workingDir|hunter2|discardEdits|keep-edits/);
    });

  it("passes what a killed upgrade of this program has written, but not somebody else's", async () => {
    const after = (ours: boolean): Promise<string> =>
      findingOf(
        recordObject(patchUi(helm()), uiService({ type: "NodePort" }), {
          revision: 5,
          status: "pending-upgrade",
          ours,
        }),
      );
    assert.equal(await after(true), "");
    assert.match(await after(false), /spec.type/);
  });

  it("passes an edit that the values of a suspended HelmRelease have", async () => {
    const fixture = editSet(new StepFixture("stop").release({}, true), serverSet(), serverSet(NEWER));
    const [, patch = ""] = /patch helmrelease .* -p '(.*)'/.exec(await findingOf(fixture, "2.6.2")) ?? [];
    fixture.kube.patch(RELEASE, JSON.parse(patch) as object);
    assert.equal(await findingOf(fixture, "2.6.2"), "");
  });

  it("takes consent for the edit that was shown, and not for a later one", async () => {
    const fixture = patchUi(helm());
    giveUp(fixture, await findingOf(fixture));
    assert.equal(await findingOf(fixture), "");
    fixture.kube.patch(UI, { spec: { type: "LoadBalancer" } });
    assert.match(await findingOf(fixture), /is LoadBalancer.*discardEdits\[1\]/s);
  });

  it("lets an image be given up only until the server has run it", async () => {
    const fixture = editSet(helm(), serverSet(), serverSet(NEWER));
    const untried = await findingOf(fixture);
    assert.match(untried, /tag: "?2.4.0/);
    giveUp(fixture, untried);
    assert.equal(await findingOf(fixture), "");
    const finding = await findingOf(fixture, "2.6.2");
    assert.match(finding, /tag: "?2.6.2.*cannot be given up/s);
    assert.doesNotMatch(finding, /discardEdits/);
  });

  it("finds a newer image that only the pod has", async () => {
    const fixture = editSet(helm(), serverSet(), serverSet());
    fixture.kube.patch(POD, serverSet(NEWER).spec.template);
    assert.match(
      await findingOf(fixture, "2.6.2"),
      /^Pod openbao-0: .*2.6.2, .*2.4.0\n.*cannot be given up/s,
    );
  });
});
