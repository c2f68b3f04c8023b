import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { partsOf, remedyText } from "../../../../../components/config/remedy.ts";
import { evaluate } from "../../../../../components/gate/evaluate.ts";
import { blocks } from "../../../../../components/gate/report.ts";
import {
  BATCH,
  configOf,
  helmFixture,
  NS,
  POLICIES,
  raftFixture,
  raftFixtureAfter,
  standaloneFixture,
  STATEFUL_SET,
  UNSEAL_KEY,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { PLACE } from "../../../../support/printed.ts";
import { job, template } from "../planted/hazardParts.ts";
import { plantLabelledUnsealer } from "../planted/unsealerHazards.ts";

const APPS = "/apis/apps/v1/namespaces/openbao";
const SERVICE = "http://openbao.openbao.svc:8200";
const UNSEAL = `bao operator unseal ${UNSEAL_KEY}`;
const FINISHED = { conditions: [{ type: "Complete", status: "True" }] };

const running = (script: string, value = SERVICE) => ({
  name: "open",
  command: ["sh", "-c", script],
  env: [{ name: "BAO_ADDR", value }],
});
const cron = (container: object) => ({ spec: { suspend: true, jobTemplate: { spec: job(container) } } });

function withObjects(objects: Record<string, object>, fixture = standaloneFixture()): GateFixture {
  for (const [path, object] of Object.entries(objects)) fixture.kube.put(path, { ...object });
  return fixture;
}
const withCron = (container: object, fixture?: GateFixture) =>
  withObjects({ [`${BATCH}/cronjobs/x`]: cron(container) }, fixture);

async function judge(fixture: GateFixture, id = "unsealers", values: object = {}) {
  const config = configOf({ stage: "network", ...values });
  const state = await fixture.readState(config);
  const { report } = evaluate({ ok: true, config }, config, state);
  assert.ok(!JSON.stringify([state.unsealers, report]).includes(UNSEAL_KEY));
  const { outcome, judgement, remedy } = report.rows.find(({ check }) => check.id === id)!;
  return { line: `${outcome} ${judgement.found}`, remedy, report };
}

describe("an unsealer that would miss a server", () => {
  const outcome = async (fixture: GateFixture, stage: string) =>
    (await judge(fixture, "unsealers", { stage })).line.split(" ")[0];
  const FIRST = "http://openbao-0.openbao-internal:8200";
  const paused = (address: string) => ({
    [`${BATCH}/cronjobs/x`]: {
      ...cron(running(UNSEAL, address)),
      metadata: { annotations: { "openbao-raft-migration/paused": "me" } },
    },
  });

  it("blocks stage land, but no earlier stage and no migration that has landed", async () => {
    for (const address of [SERVICE, FIRST])
      assert.equal(await outcome(withObjects(paused(address), raftFixtureAfter("verify")), "land"), "FAIL");
    assert.equal(await outcome(withObjects(paused(FIRST), raftFixtureAfter("replicas")), "verify"), "WARN");
    assert.equal(await outcome(withObjects(paused(FIRST), raftFixtureAfter("land")), "land"), "WARN");
  });

  it("only warns if it is a Job, if the user has suspended it, or if its address is not known", async () => {
    const cases: Record<string, object>[] = [
      { [`${BATCH}/jobs/x`]: { spec: job(running(UNSEAL)) } },
      { [`${BATCH}/cronjobs/x`]: cron(running(UNSEAL)) },
      paused("$SOMEWHERE"),
    ];
    for (const objects of cases)
      assert.equal(await outcome(withObjects(objects, raftFixtureAfter("verify")), "land"), "WARN");
  });

  it("blocks the cutover if it is a sidecar, which cannot be changed until stage land", async () => {
    const containers = [{ name: "openbao", image: "openbao/openbao:2.4.0" }, running(UNSEAL, FIRST)];
    const withSidecar = (fixture: GateFixture) => fixture.patch(STATEFUL_SET, template({ containers }));
    assert.equal(await outcome(withSidecar(standaloneFixture()), "cutover"), "FAIL");
    assert.equal(await outcome(withSidecar(raftFixtureAfter("verify")), "land"), "WARN");
  });
});

describe("the check unsealers", () => {
  const spec = job(running(UNSEAL));
  for (const [title, path, object] of [
    ["CronJob x", `${BATCH}/cronjobs/x`, cron(running(UNSEAL))],
    ["Job x (finished)", `${BATCH}/jobs/x`, { spec, status: FINISHED }],
    [
      "Job x (a hook of Argo CD)",
      `${BATCH}/jobs/x`,
      { spec, metadata: { annotations: { "argocd.argoproj.io/hook": "PostSync" } } },
    ],
    ["Deployment x", `${APPS}/deployments/x`, { spec }],
    ["StatefulSet x", `${APPS}/statefulsets/x`, { spec }],
    ["DaemonSet x", `${APPS}/daemonsets/x`, { spec }],
    ["Pod x", `${NS}/pods/x`, spec.template],
    [
      "Deployment ops/x",
      "/apis/apps/v1/namespaces/ops/deployments/x",
      { spec, metadata: { namespace: "ops" } },
    ],
  ] as const)
    it(`warns in the first preview that ${title} unseals through the Service`, async () => {
      const { line } = await judge(withObjects({ [path]: object }));
      assert.equal(line, `WARN ${title} unseals through the Service openbao`);
    });

  const tool = (image: string, value: string) => ({
    image,
    args: ["unseal"],
    env: [{ name: "NODES", value }],
  });
  const loop = (list: string) =>
    `for i in ${list}; do bao operator unseal -address=http://openbao-$i.openbao-internal:8200; done`;
  for (const [title, container, expected] of [
    [
      "warns about an unsealer that uses the active Service",
      running(UNSEAL, "https://openbao-active:8200"),
      /^WARN.*Service openbao-active$/,
    ],
    [
      "warns about an unsealer that uses the headless Service",
      running(UNSEAL, "http://openbao-internal:8200"),
      /^WARN.*Service openbao-internal$/,
    ],
    [
      "warns about an unsealer that reaches only the first pod",
      running(UNSEAL, "http://openbao-0.openbao-internal:8200"),
      /^WARN.*only openbao-0$/,
    ],
    [
      "warns about an unsealer that uses kubectl exec on the first pod only",
      { command: ["kubectl", "exec", "openbao-0", "--", UNSEAL] },
      /^WARN.*only openbao-0$/,
    ],
    [
      "warns about an unsealer that calls the HTTP API through the Service",
      running('curl -d @/k "${BAO_ADDR}/v1/sys/unseal"'),
      /^WARN.*Service openbao$/,
    ],
    [
      "warns about an unsealer with a password in the Service's address, without printing the password",
      running(UNSEAL, `http://u:${UNSEAL_KEY}@openbao`),
      /^WARN.*Service openbao$/,
    ],
    [
      "warns about an unsealer that gets a Service's address from Kubernetes' SERVICE_HOST variable",
      running("curl http://$OPENBAO_UI_SERVICE_HOST/v1/sys/unseal"),
      /^WARN.*openbao-ui$/,
    ],
    [
      "warns about an unsealer in Python that uses the Service",
      running('hvac.Client(os.environ["BAO_ADDR"]).sys.submit_unseal_key(k)'),
      /^WARN.*Service openbao$/,
    ],
    [
      "warns about bank-vaults if it uses the Service",
      tool("ghcr.io/bank-vaults/bank-vaults:v1", SERVICE),
      /^WARN.*Service openbao$/,
    ],
    [
      "accepts an unseal tool that has the address of each pod",
      tool("x/vault-unseal", [0, 1, 2].map((n) => `http://openbao-${n}.openbao-internal:8200`).join()),
      /^PASS CronJob/,
    ],
    [
      "warns about an unseal tool that has a Service's address and a label selector",
      tool("x/vault-autounseal", `${SERVICE} label_selector=a`),
      /^WARN.*Service openbao$/,
    ],
    [
      "warns about an unsealer whose address cannot be determined",
      { command: [UNSEAL] },
      /^WARN.*could not be determined$/,
    ],
    [
      "warns about an unsealer that loops over too few pods",
      running(loop("0 1")),
      /^WARN.*only openbao-0 and openbao-1$/,
    ],
    ["accepts an unsealer that loops over all pods", running(loop("$(seq 0 2)")), /^PASS CronJob/],
    [
      "warns about an unsealer that waits for the Service before it loops over all pods",
      running(`until curl $BAO_ADDR; do :; done\n${loop("0 1 2")}`),
      /^WARN.*Service openbao$/,
    ],
    [
      "accepts an unsealer that uses the Service only after it has looped over all pods",
      running(`${loop("0 1 2")}\ncurl $BAO_ADDR`),
      /^PASS CronJob/,
    ],
    [
      "accepts an unsealer that loops over the pods that kubectl finds by label",
      { command: [`for p in $(kubectl get pods -l a=b -o name); do kubectl exec $p -- ${UNSEAL}; done`] },
      /^PASS CronJob/,
    ],
    [
      "warns about an unsealer that lists the pods, but then uses the active Service",
      running(`kubectl get pods -l a=b\n${UNSEAL}`, "http://openbao-active"),
      /^WARN.*openbao-active$/,
    ],
    [
      "ignores a script that mentions unsealing only in printed hints and in a policy",
      running(`echo Run ${UNSEAL}; printf '%s' "${UNSEAL} (twice)"\npath "sys/unseal" {}`),
      /^PASS none$/,
    ],
    [
      "warns about an unsealer that pipes the key from printf to the Service",
      running('printf %s "$K" | bao write sys/unseal key=-'),
      /^WARN.*Service openbao$/,
    ],
    [
      "warns about an unsealer that takes only the first pod that kubectl finds",
      { command: [`kubectl exec $(kubectl get pods -l a=b -o name | head -1) -- ${UNSEAL}`] },
      /^WARN.*only openbao-0$/,
    ],
    [
      "ignores an unsealer of a server in another namespace",
      running(UNSEAL, "http://openbao.transit.svc:8200"),
      /^PASS none$/,
    ],
    [
      "ignores a script that mentions unsealing only in a comment and in a message",
      running(`# ${UNSEAL}\necho "Run ${UNSEAL}"`),
      /^PASS none$/,
    ],
  ] as const)
    it(title, async () => assert.match((await judge(withCron(container))).line, expected));

  it("warns about an unsealer that reaches the Service through an Ingress, even with a single replica", async () => {
    const rules = [
      { host: "bao.example.org", http: { paths: [{ backend: { service: { name: "openbao" } } }] } },
    ];
    const fixture = withObjects({
      "/apis/networking.k8s.io/v1/namespaces/openbao/ingresses/ui": { spec: { rules } },
    });
    const alone = async (address: string) =>
      (await judge(withCron(running(UNSEAL, address), fixture), "unsealers", { replicas: 1 })).line;
    assert.match(await alone("https://bao.example.org"), /^WARN.*a route to the Service openbao$/);
    assert.match(await alone(SERVICE), /^PASS/);
  });

  it("reads a workload's script and its server address from ConfigMaps", async () => {
    const runs = (file: string) =>
      template({
        volumes: [{ name: "s", configMap: { name: "scripts" } }],
        containers: [
          {
            command: [`/s/${file}`],
            envFrom: [{ configMapRef: { name: "env" } }],
            volumeMounts: [{ name: "s", mountPath: "/s" }],
          },
        ],
      });
    const fixture = withObjects({
      [`${NS}/configmaps/scripts`]: {
        data: { run: ". /s/open.sh", "open.sh": UNSEAL, "backup.sh": "tar c /" },
      },
      [`${NS}/configmaps/env`]: { data: { VAULT_ADDR: SERVICE } },
      [`${APPS}/deployments/x`]: runs("run"),
      [`${APPS}/deployments/backup`]: runs("backup.sh"),
    });
    assert.equal((await judge(fixture)).line, "WARN Deployment x unseals through the Service openbao");
  });

  it("advises a sidecar that unseals through a Service to use 127.0.0.1", async () => {
    const fixture = standaloneFixture();
    const server = { name: "openbao", lifecycle: { postStart: { exec: { command: [UNSEAL] } } } };
    fixture.patch(STATEFUL_SET, template({ containers: [server, running(UNSEAL)] }));
    const { line, remedy } = await judge(fixture);
    assert.equal(line, 'WARN sidecar "open" unseals through the Service openbao');
    assert.match(remedyText(remedy, PLACE), /127\.0\.0\.1/);
  });

  it("warns if it may not list the Deployments of other namespaces, and still finds a Deployment by its pod", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", "/apis/apps/v1/deployments", 403, "Forbidden");
    const { line, report } = await judge(fixture);
    assert.match(line, /^WARN the search left out other namespaces/);
    assert.equal(blocks(report), false);
    const metadata = {
      labels: { "pod-template-hash": "5f" },
      ownerReferences: [{ kind: "ReplicaSet", name: "x-5f" }],
    };
    withObjects({ [`${NS}/pods/x-5f-a`]: { ...spec.template, metadata } }, fixture);
    assert.match((await judge(fixture)).line, /^WARN Deployment x unseals .*; the search left out/);
  });

  it("only warns during a migration, and passes once the CronJob has the remedy's script, despite its old Jobs and pods", async () => {
    const ownedBy = (kind: string, name: string) => ({ ownerReferences: [{ kind, name }] });
    const fixture = withObjects(
      {
        [`${BATCH}/jobs/x-1`]: { spec, status: FINISHED, metadata: ownedBy("CronJob", "x") },
        [`${NS}/pods/x-1-a`]: { ...spec.template, metadata: ownedBy("Job", "x-1") },
      },
      withCron(running(UNSEAL), raftFixture()),
    );
    const publish = (publishNotReadyAddresses: boolean) =>
      withObjects({ [`${NS}/services/openbao`]: { spec: { publishNotReadyAddresses } } }, fixture);
    assert.match(remedyText((await judge(publish(false))).remedy, PLACE), /is cut off/);
    const { remedy, report } = await judge(publish(true), "unsealers", { stage: "verify" });
    assert.equal(blocks(report), false);
    assert.match(remedyText(remedy, PLACE), /leaves the Service as it is.*before stage land/);
    assert.doesNotMatch(remedyText(remedy, PLACE), /-active/);
    const script = partsOf(remedy).flatMap((part) =>
      typeof part !== "string" && "snippet" in part ? part.snippet : [],
    );
    assert.match((await judge(withCron(running(script.join("\n")), fixture))).line, /^PASS CronJob x/);
  });

  it("keeps a running Job of the unsealer's CronJob from blocking the cutover as an active Job", async () => {
    const metadata = { ownerReferences: [{ kind: "CronJob", name: "x" }] };
    const jobs = { [`${BATCH}/jobs/x-1`]: { spec, metadata }, [`${BATCH}/jobs/seed`]: { spec } };
    const { line } = await judge(withObjects(jobs, withCron(running(UNSEAL))), "active-jobs");
    assert.equal(line, "LATER seed");
  });

  it("ignores a finished pod that once unsealed the server", async () => {
    const pod = { ...spec.template, status: { phase: "Succeeded" } };
    assert.equal((await judge(withObjects({ [`${NS}/pods/x`]: pod }))).line, "PASS none");
  });

  it("accepts the example unsealer in docs/unsealers.md", async () => {
    const text = /```yaml\n([^`]*)/.exec(readFileSync("docs/unsealers.md", "utf8"))![1]!;
    const example = parse(text.replace(/bao-openbao|secrets/g, "openbao")) as object;
    assert.match(
      (await judge(withObjects({ [`${BATCH}/cronjobs/unsealer`]: example }))).line,
      /^PASS CronJob/,
    );
  });
});

describe("the check initialisers", () => {
  it("finds an initialising Helm hook that exists only in Helm's release record", async () => {
    const metadata = { name: "boot", annotations: { "helm.sh/hook": "post-upgrade" } };
    const hooks = [JSON.stringify({ kind: "Job", metadata, spec: job(running("bao operator init")) })];
    const { line } = await judge(helmFixture({ hooks }), "initialisers", {
      delivery: "helm",
      stage: "cutover",
    });
    assert.equal(line, "FAIL Job boot (a hook of Helm) initialises through the Service openbao");
  });

  it("accepts a CronJob that initialises only the first pod, and warns if it initialises each pod", async () => {
    const at = async (pod: string) =>
      (
        await judge(
          withCron(running("bao operator init", `http://${pod}.openbao-internal:8200`)),
          "initialisers",
          { stage: "cutover" },
        )
      ).line;
    assert.equal(await at("openbao-0"), "PASS none");
    assert.equal(await at("openbao-$n"), "WARN CronJob x initialises each pod");
  });

  const spec = job(running("bao operator init"));
  const elsewhere = { metadata: { namespace: "tools" } };
  for (const [title, path, object, outcome] of [
    ["a Deployment", "/apis/apps/v1/deployments/x", { spec }, "FAIL"],
    ["a Deployment in another namespace", "/apis/apps/v1/deployments/x", { ...elsewhere, spec }, "FAIL"],
    ["a StatefulSet", `${APPS}/statefulsets/x`, { spec }, "FAIL"],
    [
      "a CronJob in another namespace",
      "/apis/batch/v1/cronjobs/x",
      { ...elsewhere, spec: { jobTemplate: { spec } } },
      "FAIL",
    ],
    [
      "a Deployment that is scaled to 0",
      "/apis/apps/v1/deployments/x",
      { spec: { ...spec, replicas: 0 } },
      "WARN",
    ],
  ] as const)
    it(`has the outcome ${outcome} for ${title}, and only warns once the followers have joined`, async () => {
      const outcomeIn = async (fixture: GateFixture) =>
        (
          await judge(withObjects({ [path]: object }, fixture), "initialisers", { stage: "verify" })
        ).line.split(" ")[0];
      assert.deepEqual(
        [await outcomeIn(standaloneFixture()), await outcomeIn(raftFixture())],
        [outcome, "WARN"],
      );
    });
});

describe("an unsealer whose pods have the server's name and instance labels", () => {
  it("passes the check unsealers before the cutover, because the NetworkPolicy openbao-raft will not select it", async () => {
    const fixture = standaloneFixture();
    plantLabelledUnsealer(fixture);
    assert.match((await judge(fixture)).line, /^PASS/);
  });

  it("gets a warning while the only NetworkPolicy that selects it is the openbao-raft of an earlier release", async () => {
    const fixture = raftFixture();
    plantLabelledUnsealer(fixture);
    assert.match((await judge(fixture)).line, /^WARN the policy openbao-raft also selects/);
    const spec = { podSelector: { matchLabels: { component: "opener" } }, egress: [{}] };
    fixture.kube.put(`${POLICIES}/opener`, { spec });
    assert.match((await judge(fixture)).line, /^PASS/);
  });
});
