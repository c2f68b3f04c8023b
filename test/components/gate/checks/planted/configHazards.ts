import {
  RESTORE,
  RAFT_CONFIG,
  rendered,
  soleRaftFixture,
} from "../../../../support/fixtures/carryFixtures.ts";
import {
  base64,
  NS,
  RELEASE,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { server, template } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const CHART = "/usr/local/bin/docker-entrypoint.sh bao server -config=/tmp/storageconfig.hcl";
/** A server that is started with a second config file, from a Secret. */
export const started = (fixture: GateFixture, more: string, container: object = {}) =>
  fixture.patch(
    STATEFUL_SET,
    template({
      containers: [
        {
          name: "openbao",
          image: "quay.io/openbao/openbao:2.4.0",
          command: ["/bin/sh", "-ec"],
          args: [`cp a b;\n${CHART} ${more}\n`],
          volumeMounts: [{ name: "userconfig-more", mountPath: "/openbao/userconfig/more" }],
          ...container,
        },
      ],
      volumes: [{ name: "userconfig-more", secret: { secretName: "more", optional: true } }],
    }),
  );
/**
 * Adds a config line that names a path on one of the volumes that the StatefulSet creates for each server.
 */
const naming = (fixture: GateFixture, line: string, more: object = {}) => {
  const volumeMounts = ["data", "audit"].map((name) => ({ name, mountPath: `/openbao/${name}` }));
  fixture.patch(
    STATEFUL_SET,
    template({
      containers: [{ name: "openbao", image: "quay.io/openbao/openbao:2.4.0", volumeMounts }],
      ...more,
    }),
  );
  const listener = 'listener "tcp" {\n address = "[::]:8200"\n tls_disable = 1\n}\n';
  const config = `${line}\n${listener}storage "file" {\n path = "/openbao/data"\n}\n`;
  return fixture.patch(RELEASE, server({ standalone: { config } }));
};
export const FILE = "-config=/openbao/userconfig/more/more.hcl";

export const configHazards: readonly PlantedHazard[] = [
  {
    check: "config-beside",
    title: "a storage block in a second config file, which would override the Raft config (I51)",
    plant: (fixture) => {
      started(fixture, FILE);
      fixture.kube.put(`${NS}/secrets/more`, {
        data: { "more.hcl": base64('storage "file" { path = "/openbao/data" }') },
      });
    },
    found: /^\/openbao\/userconfig\/more\/more\.hcl has a storage block$/,
  },
  {
    check: "config-beside",
    title: "a second config file that it cannot read, because it is not in a Secret or ConfigMap (I51)",
    plant: (fixture) => started(fixture, "-config /vault/secrets/storage.hcl"),
    found: /^\/vault\/secrets\/storage\.hcl is not in a Secret or ConfigMap/,
  },
  {
    check: "config-beside",
    title: "the variable BAO_RAFT_PATH, which would move each Raft store to another path (I51)",
    plant: (fixture) => started(fixture, "", { env: [{ name: "BAO_RAFT_PATH", value: "/openbao/raft" }] }),
    found: /^variable BAO_RAFT_PATH is set$/,
  },
  {
    check: "files-on-volume",
    title: "plugins on the data volume of the first server (I52)",
    plant: (fixture) => naming(fixture, 'plugin_directory = "/openbao/data/plugins"'),
    found: /^plugin_directory \/openbao\/data\/plugins on the data volume$/,
  },
  {
    check: "files-on-volume",
    title: "a key file of the seal on the data volume (I52)",
    plant: (fixture) =>
      naming(
        fixture,
        'seal "static" {\n current_key_id = "a"\n current_key = "file:///openbao/data/seal/key"\n}',
      ),
    found: /^current_key \/openbao\/data\/seal\/key on the data volume$/,
  },
  {
    check: "files-on-volume",
    title: "a folder for the server's log that no other server has (I52)",
    plant: (fixture) =>
      naming(fixture, 'log_file = "/openbao/audit/server/bao.log"', {
        initContainers: [{ command: ["chown", "/openbao/audit"], volumeMounts: [{ name: "audit" }] }],
      }),
    found: /^log_file \/openbao\/audit\/server\/bao\.log on the audit volume$/,
  },
  {
    check: "files-on-volume",
    title: "a folder for the audit log on a volume that no Job can mount (I52)",
    plant: (fixture) => {
      const options = 'options {\n file_path = "/openbao/audit/logs/a.log"\n}';
      naming(fixture, `audit "file" "file/" {\n${options}\n}`);
      fixture.patch(`${NS}/persistentvolumeclaims/audit-openbao-0`, {
        spec: { accessModes: ["ReadWriteOncePod"] },
      });
    },
    found: /^file_path \/openbao\/audit\/logs\/a\.log on the audit volume$/,
  },
  {
    check: "server-config",
    title: "an audit log whose path contains POD_IP, and so changes with each restart (F36)",
    plant: (fixture) => naming(fixture, 'audit "file" "f/" {\n options {\n file_path = "/POD_IP.log"\n }\n}'),
    found: /the word POD_IP, which the chart replaces/,
  },
  {
    check: "audit-same-text",
    title: "a source on Raft whose audit log's path contains the pod's name (F36)",
    config: RESTORE,
    fixture: soleRaftFixture,
    plant: (fixture) =>
      rendered(
        fixture,
        `${RAFT_CONFIG}audit "file" "f/" {\n options {\n file_path = "/HOSTNAME.log"\n }\n}\n`,
      ),
    found: /^an audit block contains HOSTNAME, which the chart replaces/,
  },
  {
    check: "server-config",
    title: "an initialize stanza in a second config file, with which no server starts on Raft (I27)",
    plant: (fixture) => {
      started(fixture, FILE);
      const text = 'initialize "x" {}\n';
      fixture.kube.put(`${NS}/secrets/more`, { data: { "more.hcl": base64(text) } });
    },
    found: /an initialize stanza/,
  },
];
