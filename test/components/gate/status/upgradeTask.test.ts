import assert from "node:assert/strict";
import { lastScreen } from "../../../../components/cli/stage/lastScreen.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { statusJson } from "../../../../components/gate/status/status.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import { readUpgradeTask } from "../../../../components/gate/status/upgradeTask.ts";
import { helmApplication } from "../../../support/fakes/fakeArgoCd.ts";
import { APPLICATION } from "../../../support/fixtures/externalFixture.ts";
import {
  configOf,
  NS,
  raftFixtureAfter,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { landedWith, sealed, withJournal } from "../../../support/fixtures/movedStates.ts";
import { rendered } from "../../../support/fixtures/sickServers.ts";
import { printed } from "../../../support/printed.ts";

const NONE = { count: 0, mounts: [] };
const UNUSED = { removedMounts: NONE, kubernetesAuth: NONE, audit: { jsonx: NONE, filesOnImageVolumes: [] } };
const some = (...mounts: string[]) => ({ count: mounts.length, mounts });
const HELM = { delivery: "helm" };

interface Installation {
  readonly version?: string;
  readonly image?: string;
  readonly chart?: string;
  /** Further lines of the server config. */
  readonly more?: string;
  /** What step ending has recorded. With null, it has recorded nothing. */
  readonly store?: object | null;
  readonly container?: object;
  readonly spec?: object;
}

function migrated(installation: Installation = {}): GateFixture {
  const {
    version = "2.6.6",
    chart = "openbao-0.29.6",
    more = "",
    store = {},
    container,
    spec,
  } = installation;
  const { image = `quay.io/openbao/openbao:${version}` } = installation;
  const fixture = rendered(raftFixtureAfter("land"), {
    storage: "raft",
    more: `disable_standby_reads = true\n${more}`,
  });
  for (const { seal } of Object.values(fixture.servers)) seal["version"] = version;
  const volumeMounts = [{ name: "data", mountPath: "/openbao/data" }];
  const template = {
    metadata: { labels: { "helm.sh/chart": chart } },
    spec: { containers: [{ name: "openbao", image, volumeMounts, ...container }] },
  };
  fixture.patch(STATEFUL_SET, { spec: { podManagementPolicy: "OrderedReady", template, ...spec } });
  return withJournal(fixture, [
    ...landedWith(3),
    ["ending", "done", store ? { storeUse: { ...UNUSED, ...store } } : {}],
  ]);
}

async function taskOf(fixture: GateFixture, values: object = HELM): Promise<string> {
  const task = await readUpgradeTask(
    configOf({ stage: "land", ...values }),
    fixture.access,
    await fixture.readState(),
  );
  return task === undefined ? "" : printed([task.text, ...task.fix]);
}

const statusOf = (fixture: GateFixture) => readStatus(configOf({ stage: "land" }), fixture.access, "prod");

describe("the task to upgrade OpenBao after stage land", () => {
  it("has its reason, and then the test, the Helm upgrade and the restart in that order", async () => {
    const text = await taskOf(migrated());
    assert.match(
      text,
      /^Upgrade OpenBao from 2\.6\.6 to 2\.7: .* no security fixes\.\nYour mounts, seal and logs need nothing/,
    );
    assert.deepEqual(text.match(/(?<=^ {2}).*/gm), [
      "npm run snapshot -- prod openbao-backup.upgrade.snap --image quay.io/openbao/openbao:2.7.4",
      "helm repo update",
      "helm -n openbao upgrade openbao openbao/openbao --version 0.30.9 --reset-then-reuse-values --set-string server.image.tag=2.7.4",
      "npm run restart -- prod",
    ]);
  });

  it("is on the status screen and in its JSON, and is the first task of the last screen", async () => {
    const status = await statusOf(migrated());
    const screen = statusLines(status).join("\n");
    assert.match(
      screen,
      /\nStill to do:\n- Upgrade OpenBao[^]+npm run restart -- prod\n\nThe migration is complete, but/,
    );
    assert.match(JSON.parse(statusJson(status)).upgrade.fix, /\n {2}npm run restart -- prod$/);
    const run = { name: "land", afterUpdate: true, isWaiting: false, tasks: [{ text: "Rest.", fix: [] }] };
    const last = lastScreen(status, [], run, (_, text) => text).join("\n");
    assert.match(last, /from now on:[^]+\nStill to do:\n- Upgrade OpenBao[^]+restart -- prod\n- Rest\.$/);
    assert.equal(last.match(/Upgrade OpenBao/g)?.length, 1);
  });

  it("is left off the status screen while a server is sealed", async () =>
    assert.doesNotMatch(
      statusLines(await statusOf(sealed(migrated(), "openbao-1"))).join("\n"),
      /Upgrade OpenBao/,
    ));

  it("does not appear while a rollback is possible", async () =>
    assert.equal(await taskOf(raftFixtureAfter("verify")), ""));

  it("asks only for the restart once the new image is applied, and goes away when the last server runs 2.7", async () => {
    const fixture = migrated({ version: "2.7.4" });
    assert.equal(await taskOf(fixture), "");
    fixture.servers["openbao-0"]!.seal["version"] = "2.6.6";
    assert.deepEqual((await taskOf(fixture)).match(/(?<=^ {2}).*/gm), ["npm run restart -- prod"]);
  });

  for (const [image, next, words] of [
    [
      "harbor.corp:5000/hub/openbao:2.6.6-corp1@sha256:ab12",
      "harbor.corp:5000/hub/openbao",
      /Mirror or build/,
    ],
    ["ghcr.io/openbao/openbao-ubi:2.6.6", "ghcr.io/openbao/openbao-ubi", /removed\.\nTest the new/],
    [
      "quay.io/openbao/openbao-hsm-ubi:2.6.6",
      "quay.io/openbao/openbao-ubi",
      /no image for HSMs[^]+registry=quay\.io .*repository=openbao\/openbao-ubi /,
    ],
  ] as const)
    it(`leads from the image ${image} to ${next}`, async () => {
      const text = await taskOf(migrated({ image }));
      assert.ok(text.includes(`--image ${next}:2.7.4\n`), text);
      assert.match(text, words);
    });

  it("keeps a chart that is newer than the tested one", async () => {
    assert.match(await taskOf(migrated({ chart: "openbao-0.31.0" })), /--version 0\.31\.0 /);
    assert.doesNotMatch(await taskOf(migrated({ chart: "openbao-0.31.0" }), {}), /spec\.chart/);
  });

  it("keeps the podManagementPolicy of an old chart, and keeps Kubernetes from replacing the pods", async () => {
    const spec = { podManagementPolicy: "Parallel", updateStrategy: { type: "RollingUpdate" } };
    assert.match(
      await taskOf(migrated({ spec })),
      /server\.updateStrategyType=OnDelete .*server\.podManagementPolicy=Parallel\n/,
    );
  });

  it("names the HelmRelease for Flux, and the dependency of a parent chart", async () => {
    assert.match(
      await taskOf(migrated(), {}),
      /set spec\.chart\.spec\.version .* to 0\.30\.9, and server\.image\.tag to 2\.7\.4 .* HelmRelease openbao\/openbao\. Keep this change from servers that are not migrated/,
    );
    assert.match(
      await taskOf(migrated(), { helmRelease: { dependency: "bao" } }),
      /dependency bao in Chart\.yaml to 0\.30\.9, and server\.image\.tag to 2\.7\.4 beside the values for Raft/,
    );
  });

  it("names the Application for Argo CD, and prints no helm command for another tool", async () => {
    const fixture = migrated();
    fixture.kube.put(
      APPLICATION,
      helmApplication({ source: { chart: "openbao", targetRevision: "0.29.6" } }),
    );
    assert.match(
      await taskOf(fixture, { delivery: "argocd" }),
      /set the chart's targetRevision to 0\.30\.9, .* Application argocd\/openbao\./,
    );
    assert.doesNotMatch(await taskOf(migrated(), { delivery: "external" }), /^ {2}helm /m);
  });
});

describe("what the upgrade task says that OpenBao 2.7 no longer includes", () => {
  const SEAL = 'seal "awskms" {\n region = "eu"\n}\n';
  const PLUGIN = 'plugin "kms" "awskms" {\n command = "aws"\n}\n';
  const readOnly = { securityContext: { readOnlyRootFilesystem: true } };
  const audit = { jsonx: NONE, filesOnImageVolumes: ["/openbao/logs/audit.log"] };
  const logVolume = { ...readOnly, volumeMounts: [{ name: "logs", mountPath: "/openbao/logs" }] };

  for (const [title, installation, words] of [
    [
      "a mount of LDAP",
      { store: { removedMounts: some("team/auth/people/ (ldap)") } },
      /no built-in plugin .*: team\/auth\/people\/ \(ldap\)\./,
    ],
    [
      "an audit device in the format jsonx",
      { store: { audit: { ...audit, jsonx: some("xml/") } } },
      /jsonx.*: xml\/\./,
    ],
    ["a cloud's seal", { more: SEAL }, /seal awskms only as a plugin/],
    ["a disabled seal", { more: 'seal "pkcs11" {\n disabled = "true"\n}' }, /seal pkcs11 only as a plugin/],
    ["the seal aead", { more: 'seal "aead" {}' }, /lacks your seal aead/],
    [
      "an audit log on the image's volume",
      { store: { audit }, container: readOnly },
      /cannot write the log \/openbao\/logs\/audit\.log/,
    ],
    [
      "log_file on the image's volume",
      { more: 'log_file = "/openbao/logs/"', container: readOnly },
      /cannot write the log \/openbao\/logs\/bao\.log/,
    ],
    ["a store that was not read", { store: null }, /not known .* for your mounts and your audit devices\./],
    [
      "audit devices that the token may not read",
      { store: { audit: undefined } },
      /not known .* for your audit devices\./,
    ],
    [
      "a config file that only the pod has",
      { container: { args: ["bao server -config=/etc/more.hcl"] } },
      /not known .* for the config file \/etc\/more\.hcl\./,
    ],
  ] as const)
    it(`names ${title}`, async () => {
      const text = await taskOf(migrated(installation));
      assert.match(text, words);
      assert.doesNotMatch(text, /need nothing/);
    });

  for (const [title, installation] of [
    ["a seal that has its plugin", { more: SEAL + PLUGIN }],
    ["a log in a writable root", { store: { audit } }],
    ["a log on a volume of the pod", { store: { audit }, container: logVolume }],
  ] as const)
    it(`does not name ${title}`, async () =>
      assert.match(await taskOf(migrated(installation)), /need nothing/));

  it("names a seal that only the environment selects", async () => {
    const fixture = migrated();
    fixture.servers["openbao-0"]!.seal["type"] = "gcpckms";
    assert.match(await taskOf(fixture), /seal gcpckms only as a plugin/);
  });

  it("says that the config is not known if it cannot be read", async () => {
    const fixture = migrated();
    fixture.kube.drop(`${NS}/configmaps/openbao-config`);
    assert.match(await taskOf(fixture), /not known .* for your server config/);
  });

  it("follows a snapshot that was taken after the mount had been replaced", async () => {
    const ending = [
      "ending",
      "done",
      { storeUse: { ...UNUSED, removedMounts: some("ad/ (ldap)") } },
    ] as const;
    const fixture = withJournal(migrated(), [
      ...landedWith(3),
      ending,
      ["snapshot-command", "done", { storeUse: UNUSED }],
    ]);
    assert.match(await taskOf(fixture), /need nothing/);
  });

  it("leads to 2.6 first if the seal needs a plugin that the running version cannot load", async () =>
    assert.match(
      await taskOf(migrated({ version: "2.4.0", more: SEAL })),
      /--image \S+:2\.6\.6\n[^]+image\.tag=2\.6\.6\n/,
    ));

  for (const [version, store, words] of [
    ["2.6.3", { kubernetesAuth: some("auth/k8s/") }, /tokens of auth\/k8s\/ cannot be renewed/],
    ["2.4.0", null, /If you use Kubernetes auth, its present tokens cannot be renewed/],
    ["2.6.4", { kubernetesAuth: some("auth/k8s/") }, undefined],
    ["2.6.3", {}, undefined],
  ] as const)
    it(`${words ? "warns" : "does not warn"} of the renewals of Kubernetes auth on ${version} with the record ${JSON.stringify(store)}`, async () => {
      const text = await taskOf(migrated({ version, store }));
      if (words) assert.match(text, words);
      else assert.doesNotMatch(text, /renewed/);
    });
});
