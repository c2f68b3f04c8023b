import assert from "node:assert/strict";
import { discover } from "../../../../components/cli/init/discover.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { commandLine } from "../../../../components/config/commands.ts";
import { commandsOf } from "../../../../components/config/remedy.ts";
import { diagnosePod } from "../../../../components/gate/diagnosis/podDiagnosis.ts";
import { NoCaCertificate } from "../../../../components/openbao/podTrust.ts";
import { NoAnswer } from "../../../../components/openbao/openBaoClient.ts";
import { FENCE_TEXT } from "../../../../components/jobs/stepJobs.ts";
import { evaluate } from "../../../../components/gate/evaluate.ts";
import { findingLines, problemCount } from "../../../../components/gate/findingLines.ts";
import { readClusterState } from "../../../../components/gate/read/clusterState.ts";
import { blocks, formatReport } from "../../../../components/gate/report.ts";
import { unsealMethodIn } from "../../../../components/gate/derived/seal.ts";
import {
  configOf,
  helmFixture,
  LEASE,
  NOW,
  NS,
  raftFixture,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import {
  landed,
  landedWith,
  sealed,
  UNTIL_BACKUP,
  UNTIL_STOP,
  withJournal,
} from "../../../support/fixtures/movedStates.ts";
import { crashing, empty, outdated, rendered, silent } from "../../../support/fixtures/sickServers.ts";
import { LOOK_AT_VOLUME } from "../../../support/fixtures/updatedServers.ts";

const PLACE = { stack: "prod", namespace: "openbao", installed: false };
const HELM = { delivery: "helm" };
const STATUS = "npm run status -- prod";
const REVERT = ["helm -n openbao history openbao", "helm -n openbao rollback openbao", STATUS];
const DELETE = "kubectl -n openbao delete pod openbao-0";
const LOG = "kubectl -n openbao logs openbao-0 --tail=50";
const UNSEAL = "npm run unseal -- prod";
const source = (chart = {}) => rendered(helmFixture(), chart);
const STATIC_SEAL = 'seal "static" {\n  current_key_id = "a"\n}\n';
const wrongName = (subjectaltname: string) =>
  Object.assign(new Error("no match"), { code: "ERR_TLS_CERT_ALTNAME_INVALID", cert: { subjectaltname } });

interface Case {
  readonly title: string;
  readonly plant: () => GateFixture;
  readonly config?: Record<string, unknown>;
  readonly state: string;
  readonly served: boolean | null;
  readonly says: RegExp;
  /** Every command of the remedy. */
  readonly commands: readonly string[];
}

const CASES: readonly Case[] = [
  {
    title: "a frozen server with auto-unseal",
    plant: () => silent(source({ more: STATIC_SEAL })),
    state: "unknown",
    served: null,
    says: /openbao-0 gave no answer within 1 s/,
    commands: [LOG, "pulumi config set --stack prod --plaintext openbao-migration:readTimeoutSeconds 120"],
  },
  {
    title: "a certificate that has only the Service's names",
    plant: () =>
      silent(source(), wrongName("DNS:bao.example.org, DNS:openbao.openbao.svc, IP Address:127.0.0.1")),
    config: { tls: { caSecret: "ca" } },
    state: "unknown",
    served: null,
    says: /does not contain the name openbao-0.openbao-internal\n.*bao.example.org, openbao.openbao.svc/,
    commands: [
      "pulumi config set --stack prod --plaintext --path openbao-migration:tls.serverName openbao.openbao.svc",
    ],
  },
  {
    title: "a certificate from a public CA, whose Secret has no ca.crt",
    plant() {
      const fixture = silent(source(), new NoCaCertificate("no certificate"));
      const text =
        'listener "tcp" {\n tls_cert_file = "/tls/tls.crt"\n}\nstorage "file" {\n path = "/d"\n}\n';
      const volumes = [{ name: "tls", secret: { secretName: "public" } }];
      const containers = [{ name: "openbao", volumeMounts: [{ name: "tls", mountPath: "/tls" }] }];
      return fixture
        .patch(STATEFUL_SET, { spec: { template: { spec: { volumes, containers } } } })
        .patch(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": text } });
    },
    config: { tls: { caSecret: "public" } },
    state: "unknown",
    served: null,
    says: /no CA certificate can be read from key ca\.crt/,
    commands: [
      "pulumi config set-all --stack prod --path --plaintext openbao-migration:tls.caSecret=public --plaintext openbao-migration:tls.caKey=tls.crt --plaintext openbao-migration:tls.caFile=/tls/tls.crt",
    ],
  },
  {
    title: "a certificate without any DNS name",
    plant: () => silent(source(), wrongName("IP Address:127.0.0.1")),
    config: { tls: { caSecret: "ca" } },
    state: "unknown",
    served: null,
    says: /Issue the certificate again/,
    commands: [],
  },
  {
    title: "an unsealed server whose health endpoint fails",
    plant() {
      const fixture = source();
      fixture.servers["openbao-0"]!.health = 500;
      return fixture;
    },
    state: "unknown",
    served: null,
    says: /answers sys\/health with HTTP 500/,
    commands: [LOG],
  },
  {
    title: "old Helm values that are pending after stage land, while openbao-1 leads",
    plant() {
      const fixture = rendered(landed(), { storage: "file" });
      Object.assign(fixture.servers["openbao-0"]!, { health: 429, isLeader: false });
      Object.assign(fixture.servers["openbao-1"]!, { health: 200, isLeader: true });
      return fixture;
    },
    config: { delivery: "flux", stage: "land" },
    state: "old-values",
    served: true,
    says: /will not open the store after its next restart/,
    commands: [STATUS],
  },
  {
    title: "a sealed server",
    plant: () => sealed(source()),
    state: "sealed",
    served: false,
    says: /openbao-0 is sealed\n.*3 key shares are needed/,
    commands: [UNSEAL],
  },
  {
    title: "a sealed server whose next pod would start empty",
    plant: () => sealed(source({ storage: "raft" })),
    state: "sealed",
    served: false,
    says: /the server config now selects storage "raft".*Do not start or restart the server/,
    commands: [UNSEAL],
  },
  {
    title: "a sealed server with auto-unseal",
    plant: () => sealed(source(), "openbao-0", { type: "transit", recovery_seal: true }),
    state: "sealed",
    served: false,
    says: /although it has auto-unseal \(transit\)/,
    commands: [LOG],
  },
  {
    title: "a crash loop after an update to 2.7",
    plant: () => crashing(source({ tag: "2.7.3" }), "unknown storage type file\n"),
    state: "crashing",
    served: false,
    says: /OpenBao 2.7.3, which has no file storage any more\n +Log: unknown storage type file/,
    commands: REVERT,
  },
  {
    title: "a crash loop after an update to 2.7 was reverted",
    plant: () => outdated(crashing(source(), "unknown storage type file\n")),
    state: "crashing",
    served: false,
    says: /older pod template/,
    commands: [DELETE],
  },
  {
    title: "a crash loop of an outdated pod whose store is not on the data volume",
    plant: () =>
      outdated(crashing(source(), "boom\n")).patch(`${NS}/pods/openbao-0`, { spec: { volumes: [] } }),
    state: "crashing",
    served: false,
    says: /crashes with exit code 1\n +Log: boom/,
    commands: [`${LOG} --previous`],
  },
  {
    title: "a server that cannot reach its auto-unseal key",
    plant: () =>
      crashing(source(), 'Error configuring seal "transit": refused, token s.abcdefghijklmnopqrstuvwx\n'),
    state: "crashing",
    served: false,
    says: /cannot access its auto-unseal key(?![^]*abcdefgh)/,
    commands: [],
  },
  {
    title: "a server that runs out of memory",
    plant: () => crashing(source(), "", "OOMKilled"),
    state: "crashing",
    served: false,
    says: /more memory than its limit/,
    commands: [],
  },
  ...["raft", "pebbledb"].flatMap((storage): Case[] => [
    {
      title: `pending Helm values that select storage ${storage}`,
      plant: () => outdated(source({ storage })),
      state: "breaks-on-restart",
      served: true,
      says: /DO NOT RESTART THE POD/,
      commands: REVERT,
    },
    {
      title: `an empty server on storage ${storage}`,
      plant: () => empty(source({ storage }), storage),
      state: "empty",
      served: false,
      says: /DO NOT INITIALISE THE SERVER[^]*still where it was/,
      commands: [...(storage === "pebbledb" ? [LOOK_AT_VOLUME] : []), ...REVERT],
    },
    {
      title: `an empty server on storage ${storage}, after the values were reverted`,
      plant: () => empty(source(), storage),
      state: "empty",
      served: false,
      says: /now match the stored data/,
      commands: [DELETE],
    },
  ]),
  {
    title: "a pending update to 2.7",
    plant: () => outdated(source({ tag: "2.7.3" })),
    state: "breaks-on-restart",
    served: true,
    says: /OpenBao 2.7.3/,
    commands: REVERT,
  },
  {
    title: "a pod that cannot pull its image",
    plant: () =>
      source().patch(`${NS}/pods/openbao-0`, {
        status: {
          phase: "Pending",
          containerStatuses: [{ name: "openbao", state: { waiting: { reason: "ImagePullBackOff" } } }],
        },
      }),
    state: "not-running",
    served: false,
    says: /is Pending \(ImagePullBackOff\)/,
    commands: ["kubectl -n openbao describe pod openbao-0"],
  },
  {
    title: "a StatefulSet that somebody scaled to 0",
    plant() {
      const fixture = source().patch(STATEFUL_SET, { spec: { replicas: 0 } });
      fixture.kube.drop(`${NS}/pods/openbao-0`);
      return fixture;
    },
    state: "not-running",
    served: false,
    says: /scaled to 0/,
    commands: ["kubectl -n openbao scale statefulset openbao --replicas=1"],
  },
  {
    title: "a migrated cluster with two sealed nodes",
    plant: () => {
      const fixture = sealed(sealed(landed(), "openbao-1"), "openbao-2");
      Object.assign(fixture.servers["openbao-0"]!, { health: 429, isLeader: false });
      return fixture;
    },
    config: { delivery: "flux", stage: "land" },
    state: "no-leader",
    served: false,
    says: /only 1 of 3 nodes is unsealed/,
    commands: [UNSEAL],
  },
  ...[
    { storage: "file", state: "old-values", says: /Revert the change of HelmRelease/, commands: [STATUS] },
    {
      storage: "raft",
      state: "not-running",
      says: /which the migration has blocked with the fence file/,
      commands: [DELETE],
    },
  ].map(({ storage, ...expected }): Case => ({
    title: `a server that is blocked by the fence file, while the Helm values select storage ${storage}`,
    plant() {
      const fixture = silent(rendered(landed(), { storage }), new Error("connection refused"));
      fixture.kube.drop(`${NS}/pods/openbao-1`).drop(`${NS}/pods/openbao-2`);
      fixture.kube.answer("text", /\/log$/, () => `[WARN] storage migration check error: ${FENCE_TEXT}\n`);
      return fixture;
    },
    config: { delivery: "flux", stage: "land" },
    served: false,
    ...expected,
  })),
  {
    title: "a migrated cluster whose leader keeps changing",
    plant: () => {
      const fixture = landed();
      for (const server of Object.values(fixture.servers))
        Object.assign(server, { health: 429, isLeader: false });
      fixture.kube.answer("text", /\/log$/, () => "failed to contact quorum of nodes, stepping down\n");
      return fixture;
    },
    config: { delivery: "flux", stage: "land" },
    state: "no-leader",
    served: false,
    says: /the leader keeps changing.*\n.*more CPU/,
    commands: [],
  },
  {
    title: "a migrated cluster whose first node still runs with old Helm values that have been reverted",
    plant: () => sealed(rendered(landed(), { storage: "raft" }), "openbao-0", { storage_type: "file" }),
    config: { delivery: "flux", stage: "land" },
    state: "old-values",
    served: false,
    says: /Do not unseal or initialise openbao-0/,
    commands: [DELETE],
  },
];

/** The fakes answer at once, so a short time limit only shortens the retries. */
const accessOf = (fixture: GateFixture) => ({ ...fixture.access, groupTimeoutMs: 500 });

async function reportOf(fixture: GateFixture, values: Record<string, unknown>) {
  const config = configOf({ stage: "network", ...HELM, ...values });
  const state = await readClusterState(config, accessOf(fixture));
  return { ...evaluate({ ok: true, config }, config, state).report, place: PLACE, state, settings: config };
}

describe("the diagnosis", () => {
  for (const { title, plant, config = {}, state, served, says, commands } of CASES)
    it(`is the gate's only finding, has the right remedy, and is the same in the status, for ${title}`, async () => {
      const fixture = plant();
      const report = await reportOf(fixture, config);
      const { diagnosis } = report;
      assert.deepEqual([diagnosis.state, diagnosis.served], [state, served]);
      const lines = findingLines(report);
      assert.deepEqual([blocks(report), problemCount(report)], [true, 1]);
      assert.match(lines.filter((line) => line.startsWith("- ")).join("\n"), /^- server: .*$/);
      assert.match([diagnosis.warning, ...lines].join("\n"), says);
      assert.deepEqual(
        commandsOf(diagnosis.remedy).map((command) => commandLine(command, PLACE)),
        commands,
      );
      const status = await readStatus(report.settings, accessOf(fixture), "prod");
      assert.deepEqual(status.diagnosis, diagnosis);
      const tooLong = (line: string) => line.length > 76 && !/^ +(?:kubectl|pulumi|helm|npm) /.test(line);
      assert.deepEqual(formatReport(report).split("\n").filter(tooLong), []);
    });

  it("reads no log and no event of a healthy server", async () => {
    const fixture = source();
    const { diagnosis } = await readStatus(configOf(HELM), fixture.access, "prod");
    assert.deepEqual([diagnosis.state, diagnosis.remedy], ["available", []]);
    assert.deepEqual(
      fixture.kube.reads.filter((path) => /\/(?:log|events)\b/.test(path)),
      [],
    );
  });

  it("advises no Helm command to a user of Flux or of an external tool", async () => {
    for (const delivery of ["flux", "external"]) {
      const { diagnosis } = await reportOf(rendered(standaloneFixture(), { storage: "raft" }), { delivery });
      const tools = commandsOf(diagnosis.remedy).map(({ tool }) => tool);
      assert.deepEqual(tools, delivery === "flux" ? ["kubectl", "kubectl", "own"] : ["own"]);
      assert.equal(JSON.stringify(diagnosis.remedy).includes("HelmRelease"), delivery === "flux");
    }
  });

  it("does not blame a pending change where another config file overrides the chart's storage block", async () => {
    const fixture = source();
    fixture.servers["openbao-0"]!.seal["storage_type"] = "postgresql";
    assert.equal((await reportOf(fixture, {})).diagnosis.state, "breaks-on-restart");
    const containers = [{ name: "openbao", args: ["bao server -config=/openbao/userconfig/storage.hcl"] }];
    fixture.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
    assert.equal((await reportOf(fixture, {})).diagnosis.state, "available");
  });

  it("says that the active Service has no endpoint, even if the server itself answers", async () => {
    const fixture = raftFixture().patch(
      "/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices/openbao-active-x",
      { endpoints: [] },
    );
    const { diagnosis } = await readStatus(configOf(), fixture.access, "prod");
    assert.match(diagnosis.evidence.join(), /^Service openbao-active has no endpoint/);
  });

  it("names a follower that hangs because it was restarted too early, and does not block stage replicas", async () => {
    const fixture = raftFixture();
    fixture.servers["openbao-2"]!.failure = new NoAnswer("no answer");
    for (const server of Object.values(fixture.servers)) server.peers = server.peers!.slice(0, 2);
    fixture.patch(`${NS}/pods/openbao-2`, {
      status: { containerStatuses: [{ name: "openbao", state: { running: {} } }] },
    });
    const rejected = "no TLS config found for ALPN: ALPN=[raft_storage_v1]\n";
    fixture.kube.answer("text", `${NS}/pods/openbao-2/log`, () => rejected.repeat(5));
    const report = await reportOf(fixture, { delivery: "flux", stage: "replicas" });
    assert.equal(blocks(report), false);
    assert.match(
      diagnosePod(report.state, report.settings, "openbao-2")?.cause ?? "",
      /^openbao-2 hangs, because/,
    );
  });

  it("reports a server that the cutover has stopped as stopped, without a remedy or a fault", async () => {
    const fixture = withJournal(crashing(source(), "the guard ends each start\n"), UNTIL_STOP);
    const { diagnosis, unhealthy } = await reportOf(fixture, { stage: "cutover" });
    assert.deepEqual([diagnosis.state, diagnosis.remedy, unhealthy], ["stopped", [], undefined]);
  });

  it("warns of Helm values for Raft that an interrupted cutover has left, advises repair, and does not block the run", async () => {
    const fixture = rendered(standaloneFixture(), { storage: "raft" });
    withJournal(fixture, [...UNTIL_BACKUP, ["pause", "done"], ["ask-raft-values", "act"]]);
    const { diagnosis, unhealthy } = await reportOf(fixture, { delivery: "external" });
    assert.deepEqual([diagnosis.state, unhealthy], ["breaks-on-restart", undefined]);
    assert.match(JSON.stringify(diagnosis.remedy), /"repair"/);
  });

  it("gives no advice to unseal while another run holds the Lease, because that run may be restarting the server", async () => {
    const fixture = sealed(source());
    const spec = { holderIdentity: "ci@runner/7-1", renewTime: NOW.toISOString(), leaseDurationSeconds: 30 };
    fixture.kube.put(LEASE, { spec });
    const text = findingLines(await reportOf(fixture, {})).join("\n");
    assert.match(text, /^- no-other-run: /m);
    assert.doesNotMatch(text, /(?:operator|run) unseal/);
  });

  it("recognises auto-unseal from the server config if the server gives no answer", async () => {
    const fixture = silent(source({ more: STATIC_SEAL }));
    const { state, settings } = await reportOf(fixture, {});
    assert.equal(unsealMethodIn(state, settings), "itself");
  });

  it("lets the command init choose a TLS server name that the certificate contains", async () => {
    const fixture = silent(source(), wrongName("DNS:*.openbao-internal.openbao.svc"));
    const volumes = [{ name: "tls", secret: { secretName: "tls" } }];
    const text =
      'listener "tcp" {\n  tls_cert_file = "/tls/tls.crt"\n}\nstorage "file" {\n  path = "/d"\n}\n';
    fixture
      .patch(STATEFUL_SET, { spec: { template: { spec: { volumes } } } })
      .patch(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": text } })
      .kube.put(`${NS}/secrets/tls`, { data: { "ca.crt": "" } });
    const found = await discover(
      fixture.kube,
      "eu",
      { namespace: "openbao", release: "openbao" },
      (config, read) => {
        if (config.tls?.serverName !== undefined) delete fixture.servers["openbao-0"]!.failure;
        return read(fixture.access);
      },
    );
    assert.deepEqual(
      [found.tls?.serverName, found.diagnosis.state],
      ["openbao-0.openbao-internal.openbao.svc", "available"],
    );
  });
});

describe("a check that could not read its facts", () => {
  it("prints neither its hazard nor its remedy, and is listed under the read that failed", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", "/api/v1/nodes", 403);
    const report = await reportOf(fixture, { stage: "replicas", delivery: "flux" });
    const text = findingLines(report).join("\n");
    const unread = report.rows.filter(({ outcome }) => outcome === "UNKNOWN");
    assert.ok(unread.length > 0);
    assert.match(
      text,
      /^- not read: .*403.*\n +\d+ checks? could not run: .*nodes-for-replicas.*\n +To fix it: Ask your cluster administrator for that permission/m,
    );
    for (const { check } of unread) assert.ok(!text.includes(check.hazard.loss), check.id);
  });

  for (const path of [STATEFUL_SET, `${NS}/pods`, `${NS}/secrets/openbao-unseal`])
    it(`does not show the findings of a completed stage again when reading ${path} is forbidden`, async () => {
      const fixture = withJournal(rendered(raftFixture(), { storage: "raft" }), landedWith(3));
      fixture.kube.fail("get", path, 403);
      const report = await reportOf(fixture, { stage: "land", delivery: "flux" });
      assert.equal(blocks(report), true);
      assert.doesNotMatch(
        findingLines(report).join("\n"),
        /server-addresses: |backup-off-volume: |delete pod/,
      );
    });

  it("does not ask for a permission if listing Velero's Backups fails with HTTP 500", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", "/apis/velero.io/v1/backups", 500);
    const text = findingLines(await reportOf(fixture, { delivery: "flux" })).join("\n");
    assert.match(text, /not read.*HTTP 500.*\n.*could not run: .*velero-readable/);
    assert.doesNotMatch(text, /permission/);
  });
});
