import { NS, RELEASE, STATEFUL_SET, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import { server, template } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

/** Gives the server a TLS listener whose files come from one Secret. */
export function withTls(fixture: GateFixture, certificateNames: string, apiAddress?: string): void {
  const files = { tls_cert_file: "tls.crt", tls_key_file: "tls.key", tls_client_ca_file: "ca.crt" };
  const lines = Object.entries(files).map(([key, file]) => ` ${key} = "/openbao/tls/${file}"\n`);
  const listener = `listener "tcp" {\n address = "[::]:8200"\n${lines.join("")}}\n`;
  const config = `${listener}storage "file" {\n path = "/openbao/data"\n}\n`;
  fixture.patch(RELEASE, server({ standalone: { config } }));
  const openbao = {
    name: "openbao",
    image: "quay.io/openbao/openbao:2.4.0",
    volumeMounts: [{ name: "tls", mountPath: "/openbao/tls" }],
    ...(apiAddress !== undefined && { env: [{ name: "BAO_API_ADDR", value: apiAddress }] }),
  };
  const volumes = [{ name: "tls", secret: { secretName: "bao-tls" } }];
  fixture.patch(STATEFUL_SET, template({ containers: [openbao], volumes }));
  fixture.kube.patch(`${NS}/secrets/bao-tls`, {});
  fixture.servers["openbao-0"]!.certificateNames = certificateNames;
}

export const raftStartHazards: readonly PlantedHazard[] = [
  {
    check: "raft-services",
    title: "a fixed cluster IP that the chart would also give to each new Service (F54)",
    plant: (fixture) => fixture.patch(RELEASE, server({ service: { clusterIP: "10.0.0.9" } })),
    found: /clusterIP is set/,
  },
  {
    check: "raft-services",
    title: "a quota that allows one more load balancer where two are needed (F54)",
    plant: (fixture) => {
      fixture.patch(RELEASE, server({ service: { type: "LoadBalancer" } }));
      const status = { hard: { "services.loadbalancers": "2" }, used: { "services.loadbalancers": "1" } };
      fixture.kube.put(`${NS}/resourcequotas/small`, { status });
    },
    found: /small: services\.loadbalancers, 1 left, 2 needed/,
  },
  {
    check: "raft-services",
    title: "Helm values that disable the leader's Service (F54)",
    plant: (fixture) => fixture.patch(RELEASE, server({ service: { active: { enabled: false } } })),
    found: /the leader's Service is disabled/,
  },
  {
    check: "raft-services",
    title: "Helm values with which the leader would not get the label that its Service selects (F54)",
    plant: (fixture) =>
      fixture.patch(RELEASE, server({ serviceAccount: { serviceDiscovery: { enabled: false } } })),
    found: /the leader's pod would not get the label/,
  },
  {
    check: "raft-services",
    title: "Helm values that disable all Services (F54)",
    plant: (fixture) => fixture.patch(RELEASE, server({ service: { enabled: false } })),
    found: /Service is disabled/,
    remedy: /Leave server\.service, /,
  },
  {
    check: "shared-claims",
    title: "a claim that all servers would share, but that only one node can mount (I42)",
    plant: (fixture) => {
      fixture.patch(
        STATEFUL_SET,
        template({
          containers: [
            {
              name: "openbao",
              image: "quay.io/openbao/openbao:2.4.0",
              volumeMounts: [{ name: "plugins", mountPath: "/plugins" }],
            },
          ],
          volumes: [{ name: "plugins", persistentVolumeClaim: { claimName: "plugins" } }],
        }),
      );
      const spec = { accessModes: ["ReadWriteOnce"] };
      fixture.kube.put(`${NS}/persistentvolumeclaims/plugins`, { spec });
    },
    found: /^plugins$/,
  },
  {
    check: "join-ca",
    title: "a CA for retry_join that the server does not mount (F61)",
    config: { tls: { caSecret: "bao-ca", caFile: "/openbao/tls/ca.crt" } },
    plant: (fixture) => {
      const config =
        'listener "tcp" {\n address = "[::]:8200"\n tls_cert_file = "/c"\n tls_key_file = "/k"\n}\nstorage "file" {\n path = "/openbao/data"\n}\n';
      fixture.servers["openbao-0"]!.certificateNames = "DNS:*.openbao-internal";
      return fixture.patch(RELEASE, server({ standalone: { config } }));
    },
    found: /is not in any volume mount/,
  },
  {
    check: "certificate-names",
    title: "a certificate that has the name of openbao-0 but not those of the followers (I53)",
    config: { tls: { caSecret: "bao-tls" } },
    plant: (fixture) =>
      withTls(fixture, "DNS:openbao-0.openbao-internal, DNS:localhost, IP Address:127.0.0.1"),
    found: /^no openbao-1\.openbao-internal, no openbao-2\.openbao-internal$/,
  },
  {
    check: "service-account-token",
    title: "a server pod that does not mount its ServiceAccount token (F59)",
    plant: (fixture) =>
      fixture.patch(`${NS}/pods/openbao-0`, {
        spec: { containers: [{ name: "openbao", image: "quay.io/openbao/openbao:2.4.0" }] },
      }),
    found: /token is not mounted/,
  },
  {
    check: "service-account-token",
    title: "a ServiceAccount's token that only root can read, for a server that is not root (F59)",
    plant: (fixture) =>
      fixture.patch(`${NS}/pods/openbao-0`, { spec: { securityContext: { runAsUser: 0, runAsGroup: 0 } } }),
    found: /the token file belongs to root/,
  },
];
