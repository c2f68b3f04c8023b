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
} from "../../../support/fixtures/editedRelease.ts";
import { FakeHelm } from "../../../support/fakes/fakeHelm.ts";
import { HelmFixture } from "../../../support/fixtures/helmFixture.ts";
import { POD, RELEASE, STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext.ts";

const helm = (): HelmFixture => new HelmFixture("stop");
const NEWER = { image: `${IMAGE}:2.6.2` };

describe("the search for manual edits that a Helm upgrade would undo", () => {
  let helmOnPath: FakeHelm;
  before(() => (helmOnPath = new FakeHelm()));
  beforeEach(() => helmOnPath.answers({ version: "v4.2.0" }));
  after(() => helmOnPath.remove());

  it("names a Service's live and future type, and prints an upgrade that keeps the node port and the chart version", async () => {
    const finding = await findingOf(patchUi(helm()));
    assert.match(finding, /^Service openbao-ui: spec.type is NodePort, and would become ClusterIP\n/);
    assert.match(finding, /serviceNodePort: 30820.*upgrade openbao CHART --version=0.29.2 --reuse-values/s);
  });

  it("adds the live replica count to the printed upgrade if Helm's values do not count the followers yet", async () =>
    assert.match(
      await findingOf(patchUi(helm().statefulSet(3))),
      /--reuse-values .* --set=server.ha.replicas=3/,
    ));

  const env = [{ name: "A", value: "a" }];
  const FOUND: readonly (readonly [title: string, recorded: object, live: object, words: RegExp])[] = [
    [
      "a raised memory limit",
      { resources: { limits: { memory: "1Gi" } } },
      { resources: { limits: { memory: "2Gi" } } },
      /limits:\s+memory: 2Gi/,
    ],
    ["a removed probe", { livenessProbe: { periodSeconds: 2 } }, {}, /livenessProbe:\s+enabled: false/],
    [
      "a probe with a longer timeout",
      { readinessProbe: { timeoutSeconds: 3 } },
      { readinessProbe: { timeoutSeconds: 9 } },
      /timeoutSeconds: 9/,
    ],
    [
      "an image from a mirror",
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
      "a changed environment variable",
      { env },
      { env: [{ name: "A", value: "hunter2" }] },
      /env\[A\].value is a hidden text/,
    ],
    [
      "a removed environment variable",
      { env: [...env, { name: "B", value: "hunter2" }] },
      { env },
      /env\[B\] is absent/,
    ],
  ];
  for (const [title, recorded, live, words] of FOUND)
    it(`finds ${title}, and shows no secret`, async () => {
      const finding = await findingOf(editSet(helm(), serverSet(recorded), serverSet(live)));
      assert.match(finding, words);
      assert.doesNotMatch(finding, /hunter2/);
    });

  it("does not report added items and fields, equal quantities in other units, restart triggers or the replica count", async () => {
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

  it("finds a key that was added to an atomic map only if Helm uses server-side apply", async () => {
    const [recorded, live] = [
      serverSet({}, { nodeSelector: { a: "1" } }),
      serverSet({}, { nodeSelector: { a: "1", b: "2" } }),
    ];
    assert.equal(await findingOf(editSet(helm(), recorded, live)), "");
    assert.match(
      await findingOf(editSet(helm(), recorded, live, { applyMethod: "ssa" })),
      /nodeSelector.b is 2/,
    );
    helmOnPath.answers({ version: "v3.19.5" });
    assert.equal(await findingOf(editSet(helm(), recorded, live, { applyMethod: "ssa" })), "");
  });

  it("does not report a Service selector that a killed run has left limited to the leader", async () => {
    const fixture = recordObject(helm(), uiService({ selector: { a: "1" } }), { applyMethod: "ssa" });
    fixture.kube.put(UI, uiService({ selector: { a: "1", "openbao-active": "true" } }));
    assert.equal(await findingOf(fixture), "");
  });

  for (const [applyMethod, upgrade, lost] of [
    ["csa", {}, ""],
    ["csa", { force: true }, "env nodeSelector"],
    ["ssa", { force: true }, "nodeSelector"],
    ["ssa", { force: true, serverSideApply: "auto" }, "nodeSelector"],
    ["ssa", { force: true, serverSideApply: "disabled" }, "env nodeSelector"],
    ["ssa", { serverSideApply: "disabled" }, ""],
    ["csa", { force: true, serverSideApply: "enabled" }, "nodeSelector"],
  ] as const)
    it(`predicts that Flux undoes ${lost ? `the edit of ${lost.replace(" ", " and of ")}` : "no edit"} if the last apply was ${applyMethod === "ssa" ? "server" : "client"}-side and spec.upgrade is ${JSON.stringify(upgrade)}`, async () => {
      const fixture = editSet(
        new StepFixture("stop"),
        serverSet({ env }, { nodeSelector: { a: "1" } }),
        serverSet({ env: [...env, { name: "B" }] }, { nodeSelector: { a: "1", b: "2" } }),
        { applyMethod },
      );
      fixture.kube.patch(RELEASE, { spec: { upgrade } });
      const finding = await findingOf(fixture);
      assert.equal(["env", "nodeSelector"].filter((part) => finding.includes(`.${part}`)).join(" "), lost);
    });

  describe("proposes Helm values to keep an edit, which", () => {
    const httpGet = { path: "/v1/sys/health", port: 8200, scheme: "HTTP" };
    const probed = (recorded: object, live: object): Promise<string> =>
      findingOf(
        editSet(
          helm(),
          serverSet({ readinessProbe: { httpGet: { ...httpGet, ...recorded } } }),
          serverSet({ readinessProbe: { httpGet: { ...httpGet, ...recorded, ...live } } }),
        ),
      );

    it("are global.tlsDisable for a probe that was patched to HTTPS", async () => {
      const finding = await probed({}, { scheme: "HTTPS" });
      assert.match(finding, /global:\s+tlsDisable: false\n.*also changes BAO_ADDR/);
      assert.doesNotMatch(finding, /readinessProbe:/);
    });

    for (const [title, recorded, live] of [
      ["a probe that was patched to HTTP", { scheme: "HTTPS" }, { scheme: "HTTP" }],
      [
        "a probe that was patched to HTTPS on another port than the server's",
        { port: 8443 },
        { scheme: "HTTPS" },
      ],
      ["a probe whose host was changed", { host: "a" }, { host: "b" }],
    ] as const)
      it(`are said not to exist for ${title}`, async () => {
        const finding = await probed(recorded, live);
        assert.match(finding, /No Helm value keeps .*discardEdits/s);
        assert.doesNotMatch(finding, /Add these|keep-edits/);
      });

    it("are not printed if the release has them already", async () => {
      const values = { server: { priorityClassName: "high" } };
      const [recorded, live] = ["low", "high"].map((priorityClassName) =>
        serverSet({}, { priorityClassName }),
      );
      const finding = await findingOf(editSet(helm(), recorded!, live!, { values }));
      assert.match(finding, /No Helm value keeps .*a post-renderer overrides/);
      assert.doesNotMatch(finding, /Add these|keep-edits/);
    });

    it("set a log level through logLevel or extraEnvironmentVars, whichever the chart has rendered it from", async () => {
      const [info, debug] = ["info", "debug"].map((value) =>
        serverSet({ env: [{ name: "BAO_LOG_LEVEL", value }] }),
      );
      assert.match(await findingOf(editSet(helm(), info!, debug!)), /is debug, .* info\n.*logLevel: debug/s);
      const values = { server: { extraEnvironmentVars: { BAO_LOG_LEVEL: "info" } } };
      assert.match(
        await findingOf(editSet(helm(), info!, debug!, { values })),
        /Vars:\s+BAO_LOG_LEVEL: debug/,
      );
    });
  });

  describe("hides an edited value that may be secret, so that it", () => {
    const variable = (name: string) => (value: string) => serverSet({ env: [{ name, value }] });
    const PLACES: Readonly<Record<string, (value: string) => object>> = {
      ...Object.fromEntries(
        ["BAO_LOG_TOKEN", "BAO_LOG_LEVEL", "app.labels.token", "x.resources"].map((name) => [
          name,
          variable(name),
        ]),
      ),
      "a variable of a container whose name looks like a harmless field": (value) =>
        serverSet({}, { initContainers: [{ name: "a.labels", env: [{ name: "A", value }] }] }),
      "the attribute of a CSI volume": (value) =>
        serverSet(
          {},
          { volumes: [{ name: "a", csi: { volumeAttributes: { accountName: value, key: value } } }] },
        ),
      "the query of a probe": (value) =>
        serverSet({ readinessProbe: { httpGet: { path: `/v1/sys/health?token=${value}`, port: 8200 } } }),
    };
    for (const [title, objectWith] of Object.entries(PLACES))
      it(`is not shown if it is in ${title.includes(" ") ? title : `the environment variable ${title}`}`, async () => {
        const finding = await findingOf(editSet(helm(), objectWith("hunter1"), objectWith("hunter2")));
        assert.match(finding, /a hidden text/);
        assert.doesNotMatch(finding, /hunter/);
      });

    it("is not shown if it is the private key of a Route", async () => {
      const route = { apiVersion: "route.openshift.io/v1", kind: "Route", metadata: { name: "openbao" } };
      const fixture = recordObject(
        helm(),
        { ...route, spec: { tls: { key: "hunter1" } } },
        { applyMethod: "ssa" },
      );
      const path = "/apis/route.openshift.io/v1/namespaces/openbao/routes/openbao";
      fixture.kube.put(path, { ...route, spec: { tls: { key: "hunter2" } } });
      assert.match(await findingOf(fixture), /^(?!.*hunter).*spec.tls.key is a hidden text/s);
    });

    it("is not shown if a webhook quotes it in its rejection", async () => {
      const fixture = editSet(helm(), variable("A")("hunter1"), variable("A")("hunter2"));
      fixture.kube.fail("mergePatch", STATEFUL_SET, 422, "hunter1 must not replace hunter2");
      assert.match(await findingOf(fixture), /^(?!.*hunter).*must not replace/s);
    });
  });

  it("finds a deleted object, and does not report an object that the user may not read", async () => {
    const fixture = recordObject(helm(), uiService());
    assert.match(await findingOf(fixture), /Service openbao-ui was deleted/);
    fixture.kube.fail("get", UI, 403);
    assert.equal(await findingOf(fixture), "");
  });

  it("finds a rule that was added to an Ingress, even if the user may only list Ingresses", async () => {
    const path = "/apis/networking.k8s.io/v1/namespaces/openbao/ingresses/openbao";
    const ingress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", metadata: { name: "openbao" } };
    const fixture = recordObject(helm(), { ...ingress, spec: { rules: [{ host: "a" }] } });
    fixture.kube
      .put(path, { ...ingress, spec: { rules: [{ host: "a" }, { host: "b" }] } })
      .fail("get", path, 403);
    assert.match(await findingOf(fixture), /spec.rules\[1\] is {"host":"b"}/);
  });

  it("names the changed settings of an edited server config, without showing a credential", async () => {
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

  it("does not report a change that a mutating webhook also makes in the dry run", async () => {
    const fixture = patchUi(helm());
    fixture.kube.answer("mergePatch", UI, () => fixture.kube.peek(UI));
    assert.equal(await findingOf(fixture), "");
  });

  it("distinguishes a webhook's change from a person's by the field manager if dry runs are forbidden", async () => {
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
    it(`does not let an edit be discarded if Kubernetes would reject the upgrade, and says how to undo it (${Object.keys(probe)} probe)`, async () => {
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

  it("does not report what an interrupted upgrade of this program has written, but reports that of somebody else's upgrade", async () => {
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

  it("no longer reports an edit once it is added to the values of the suspended HelmRelease", async () => {
    const fixture = editSet(new StepFixture("stop").release({}, true), serverSet(), serverSet(NEWER));
    const [, patch = ""] = /patch helmrelease .* -p '(.*)'/.exec(await findingOf(fixture, "2.6.2")) ?? [];
    fixture.kube.patch(RELEASE, JSON.parse(patch) as object);
    assert.equal(await findingOf(fixture, "2.6.2"), "");
  });

  it("accepts discardEdits for the edit that was shown, but reports a later edit of the same field", async () => {
    const fixture = patchUi(helm());
    giveUp(fixture, await findingOf(fixture));
    assert.equal(await findingOf(fixture), "");
    fixture.kube.patch(UI, { spec: { type: "LoadBalancer" } });
    assert.match(await findingOf(fixture), /is LoadBalancer.*discardEdits\[1\]/s);
  });

  it("lets a newer image be discarded only as long as the server has not run it", async () => {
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
