import {
  NS,
  RELEASE,
  STATEFUL_SET,
  withServices,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { server, template } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const DATA = [{ name: "data", mountPath: "/openbao/data" }];

/** Sets these fields on the server's container and on its pod. `beside` lists further containers. */
export const withServer = (
  fixture: GateFixture,
  container: object,
  { beside = [], ...pod }: Record<string, unknown> = {},
) =>
  fixture.patch(
    STATEFUL_SET,
    template({
      ...pod,
      containers: [
        { name: "openbao", image: "quay.io/openbao/openbao:2.4.0", volumeMounts: DATA, ...container },
        ...(beside as object[]),
      ],
    }),
  );

export const withHook = (fixture: GateFixture, script: string) =>
  withServer(fixture, { lifecycle: { postStart: { exec: { command: ["/bin/sh", "-ec", script] } } } });

/** Mounts a script from a ConfigMap, and gives the server's container the fields that run it. */
export function withMountedScript(
  fixture: GateFixture,
  script: string,
  fields: (exec: object) => object,
): void {
  fixture.kube.put(`${NS}/configmaps/own`, { data: { run: script } });
  const volumeMounts = [...DATA, { name: "own", mountPath: "/own" }];
  const volumes = [{ name: "own", configMap: { name: "own" } }];
  withServer(fixture, { volumeMounts, ...fields({ command: ["/bin/sh", "/own/run"] }) }, { volumes });
}

export const withListener = (fixture: GateFixture, listener: string) =>
  fixture.patch(
    RELEASE,
    server({
      standalone: {
        config: `listener "tcp" {\n tls_disable = 1\n ${listener}\n}\nstorage "file" { path = "/openbao/data" }`,
      },
    }),
  );

export const variables = (values: Record<string, string>) => ({
  env: Object.entries(values).map(([name, value]) => ({ name, value })),
});

export const followerHazards: readonly PlantedHazard[] = [
  {
    check: "sealed-traffic",
    title: "a readiness probe that a sealed server passes (I7)",
    plant: (fixture) => withServices(fixture, true, { httpGet: { path: "/v1/sys/seal-status" } }),
    found: /HTTP 503 from a sealed server, because the readiness probe \/v1\/sys\/seal-status accepts/,
  },
  {
    check: "start-scripts",
    title: "a postStart hook that initialises the server if its volume has no key file (I27)",
    plant: (fixture) =>
      withHook(
        fixture,
        'keys=/openbao/data/keys.json\n[ -s $keys ] || bao operator init -format=json > $keys\nbao operator unseal "$(cat $keys)"',
      ),
    found:
      /^the postStart hook initialises the server, and unseals the server with \/openbao\/data\/keys\.json, /,
  },
  {
    check: "start-scripts",
    title: "a sidecar whose mounted script initialises the server (I27)",
    plant: (fixture) => {
      fixture.kube.put(`${NS}/configmaps/boot`, {
        data: { "boot.sh": `curl -d '{"secret_shares":1}' $ADDR/v1/sys/init` },
      });
      const beside = [
        {
          name: "boot",
          command: ["sh", "/boot/boot.sh"],
          volumeMounts: [{ name: "boot", mountPath: "/boot" }],
        },
      ];
      withServer(fixture, {}, { beside, volumes: [{ name: "boot", configMap: { name: "boot" } }] });
    },
    found: /^sidecar "boot" initialises the server$/,
  },
  {
    check: "start-scripts",
    title:
      "a sidecar that unseals the server with a file on the data volume, which it mounts at another path (I52)",
    plant: (fixture) => {
      const volumeMounts = [{ name: "data", mountPath: "/d" }];
      withServer(
        fixture,
        {},
        { beside: [{ name: "opener", args: ["bao write sys/unseal key=@/d/key"], volumeMounts }] },
      );
    },
    found: /^sidecar "opener" unseals the server with \/d\/key, /,
  },
  {
    check: "server-addresses",
    title: "a listener that listens only on loopback (I31)",
    plant: (fixture) => withListener(fixture, 'address = "127.0.0.1:8200"'),
    found: /^the server listens on 127\.0\.0\.1:8200 only$/,
  },
  {
    check: "server-addresses",
    title: "a listener that is bound to one fixed IP address (I31)",
    plant: (fixture) => withListener(fixture, 'address = "192.168.1.10:8200"'),
    found: /listens on 192\.168\.1\.10:8200 only/,
  },
  {
    check: "server-addresses",
    title: "a second listener on Raft's cluster port 8201 (I15)",
    plant: (fixture) =>
      withListener(fixture, 'address = "[::]:8200"\n}\nlistener "tcp" {\naddress = ":8201"'),
    found: /^a listener has the address :8201, so Raft cannot listen/,
  },
  {
    check: "server-addresses",
    title: "a sidecar that uses Raft's cluster port 8201 (I15)",
    plant: (fixture) =>
      fixture.patch(
        STATEFUL_SET,
        template({
          initContainers: [{ name: "proxy", restartPolicy: "Always", ports: [{ containerPort: 8201 }] }],
        }),
      ),
    found: /^sidecar proxy declares port 8201/,
  },
  ...[
    "https://$(HOSTNAME).openbao-internal:8202",
    "https://bao.example.test:8201",
    "https://$(POD_IP):8201",
  ].map((address): PlantedHazard => ({
    check: "server-addresses",
    title: `that BAO_CLUSTER_ADDR has the unsuitable value ${address} (I15)`,
    plant: (fixture) => withServer(fixture, variables({ BAO_CLUSTER_ADDR: address })),
    found: /^BAO_CLUSTER_ADDR is https/,
  })),
  {
    check: "server-names",
    title: "pods with hostNetwork but without dnsPolicy ClusterFirstWithHostNet (F49)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, template({ hostNetwork: true, dnsPolicy: "ClusterFirst" })),
    found: /^hostNetwork is on without dnsPolicy ClusterFirstWithHostNet/,
    beside: ["host-network"],
  },
  {
    check: "server-names",
    title: "pods with dnsPolicy None, which cannot resolve each other's names (F49)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, template({ dnsPolicy: "None", dnsConfig: { searches: ["corp.test"] } })),
    found: /^dnsPolicy is None/,
  },
  {
    check: "server-names",
    title: "a hostAliases entry that points the first server's name to loopback (F49)",
    plant: (fixture) =>
      fixture.patch(
        STATEFUL_SET,
        template({ hostAliases: [{ ip: "127.0.0.1", hostnames: ["openbao-0.openbao-internal"] }] }),
      ),
    found: /^hostAliases gives openbao-0\.openbao-internal a fixed address$/,
  },
  {
    check: "join-proxy",
    title:
      "a lower-case http_proxy variable from a Secret, with a no_proxy that does not cover the servers (F49)",
    plant: (fixture) => {
      const data = { http_proxy: Buffer.from("http://me:canary@proxy:3128").toString("base64") };
      fixture.kube.put(`${NS}/secrets/proxy`, { data });
      withServer(fixture, {
        envFrom: [{ secretRef: { name: "proxy" } }],
        ...variables({ no_proxy: "localhost" }),
      });
    },
    found: /^the pods have a proxy, and NO_PROXY does not cover openbao-0\.openbao-internal$/,
  },
  {
    check: "standby-liveness",
    title: "a liveness probe that only the leader passes (I8)",
    plant: (fixture) =>
      withServer(fixture, { livenessProbe: { httpGet: { path: "/v1/sys/health?sealedcode=204" } } }),
    found: /which a standby answers with 429$/,
    beside: ["liveness-probe"],
  },
  {
    check: "standby-liveness",
    title: "a liveness probe whose mounted script only the leader passes (I8)",
    plant: (fixture) =>
      withMountedScript(fixture, "wget -qO- http://127.0.0.1:8200/v1/sys/health?sealedcode=200", (exec) => ({
        livenessProbe: { exec },
      })),
    found: /^the liveness probe asks sys\/health without standbyok, which a standby answers with 429$/,
    remedy: /server\.livenessProbe\.execCommand, or the script that it runs/,
    beside: ["liveness-probe"],
  },
  {
    check: "standby-liveness",
    title: "a sidecar's startup probe that only the leader passes (I8)",
    plant: (fixture) => {
      const startupProbe = { httpGet: { path: "/v1/sys/health", port: 8200 } };
      withServer(fixture, {}, { beside: [{ name: "exporter", startupProbe }] });
    },
    found: /^the startup probe of sidecar "exporter" asks \/v1\/sys\/health, /,
  },
  {
    check: "start-scripts",
    title: "a postStart hook whose mounted script waits until the server is unsealed (I27)",
    plant: (fixture) =>
      withMountedScript(fixture, "until bao status >/dev/null 2>&1; do\n  sleep 3\ndone", (exec) => ({
        lifecycle: { postStart: { exec } },
      })),
    found: /^the postStart hook waits until the server is unsealed, so it never ends on a new follower$/,
    remedy: /even if the server is still sealed/,
    beside: ["hook-wait"],
  },
  {
    check: "ordered-ready-probe",
    title: "a readiness probe that only the leader passes (I5)",
    plant: (fixture) => withServer(fixture, { readinessProbe: { httpGet: { path: "/v1/sys/health" } } }),
    found: /^OrderedReady, and \/v1\/sys\/health, which a standby answers with 429$/,
  },
  {
    check: "vote-rights",
    title: "a token that may not demote or remove a Raft voter (F27)",
    plant: ({ servers }) => {
      const of = (path: string) => (/mote$|remove-peer$/.test(path) ? ["read", "list", "sudo"] : ["root"]);
      servers["openbao-0"]!.capabilities = new Proxy({}, { get: (_, path: string) => of(path) });
    },
    found: /^the token lacks "update" on sys\/storage\/raft\/demote, /,
  },
];
