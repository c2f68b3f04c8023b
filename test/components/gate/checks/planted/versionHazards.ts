import {
  raftFixture,
  RELEASE,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { server, template } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";
import { valueIn } from "../../../../../components/chart/values.ts";
import { at } from "../../../../../components/cluster/fields.ts";

const runVersion = (fixture: GateFixture, version: string) => {
  fixture.servers["openbao-0"]!.seal["version"] = version;
  pulled(fixture, `openbao:${version}`);
  return fixture.patch(
    STATEFUL_SET,
    template({ containers: [{ name: "openbao", image: `openbao:${version}` }] }),
  );
};
/** Lists the image as present on every node. */
const pulled = (fixture: GateFixture, image: string) => {
  for (const n of [0, 1, 2])
    fixture.patch(`/api/v1/nodes/node-${n}`, {
      status: { images: [{ names: [`docker.io/library/${image}`] }] },
    });
  return fixture;
};
const templateVersion = (fixture: GateFixture, version: string) =>
  pulled(fixture, `openbao:${version}`).patch(
    STATEFUL_SET,
    template({ containers: [{ name: "openbao", image: `openbao:${version}` }] }),
  );
const HA_STORAGE =
  'listener "tcp" {\n tls_disable = true\n}\nstorage "file" {\n path = "/openbao/data"\n}\nha_storage "consul" {}\n';
/** Suspends the HelmRelease, and gives it another image tag than the one that was applied. */
const suspendedTag = (fixture: GateFixture, tag: string) =>
  fixture.patch(RELEASE, { spec: { suspend: true, values: { server: { image: { tag } } } } });

export const versionHazards: readonly PlantedHazard[] = [
  {
    check: "server-config",
    title: "two storage blocks in the server config (I40)",
    plant: (fixture) =>
      fixture.patch(
        RELEASE,
        server({
          standalone: {
            config: 'listener "tcp" {\n tls_disable = true\n}\nstorage "file" {}\nstorage "inmem" {}\n',
          },
        }),
      ),
    found: /2 storage blocks/,
    remedy: /server\.standalone\.config.*\s.*additional config file/,
  },
  {
    check: "server-config",
    title: "a ha_storage block, with which no server starts on Raft",
    plant: (fixture) =>
      fixture.patch(RELEASE, { spec: { values: { server: { standalone: { config: HA_STORAGE } } } } }),
    found: /a ha_storage block/,
  },
  {
    check: "listener-tls",
    title: "a listener with TLS, although the config key tls is not set (F61)",
    plant: (fixture) =>
      fixture.patch(
        RELEASE,
        server({
          standalone: {
            config:
              'listener "tcp" {\n address = "[::]:8200"\n tls_cert_file = "/c"\n tls_key_file = "/k"\n tls_client_ca_file = "/a"\n}\nstorage "file" {\n path = "/openbao/data"\n}\n',
          },
        }),
      ),
    found: /TLS is on/,
  },
  {
    check: "plaintext-listener",
    title: "a listener without TLS (F61)",
    fixture: raftFixture,
    plant: () => undefined,
    found: /has no TLS/,
  },
  {
    check: "version-source",
    title: "that the source runs the unsupported OpenBao 2.5.0 (I11)",
    plant: (fixture) => runVersion(fixture, "2.5.0"),
    found: /2\.5\.0/,
  },
  {
    check: "version-source",
    title: "OpenBao 2.7 in the values of a suspended HelmRelease (I12)",
    plant: (fixture) => suspendedTag(fixture, "2.7.0"),
    found: /server\.image\.tag 2\.7\.0 in the values, running 2\.4\.0/,
    // The check version-target also reports this, but it can be waived.
    beside: ["version-target"],
  },
  {
    check: "version-source",
    title: "the unsupported OpenBao 2.5.0 in the values of a suspended HelmRelease (I11)",
    plant: (fixture) => suspendedTag(fixture, "v2.5.0"),
    found: /server\.image\.tag 2\.5\.0 in the values/,
    beside: ["version-target"],
  },
  {
    check: "version-source",
    title:
      "OpenBao 2.7 in the StatefulSet's template, which the Jobs would use, while the pod still runs 2.4 (I12)",
    plant: (fixture) => templateVersion(fixture, "2.7.1"),
    found: /image tag 2\.7\.1 in the template, running 2\.4\.0/,
    beside: ["source-unsealed", "version-target"],
  },
  {
    check: "version-target",
    title: "another version in the StatefulSet's template than the pod runs (I12)",
    plant: (fixture) => templateVersion(fixture, "2.4.1"),
    found: /image tag 2\.4\.1, running 2\.4\.0/,
  },
  {
    check: "version-target",
    title: "another image tag in the values of a suspended HelmRelease than the pod runs (I12)",
    plant: (fixture) => suspendedTag(fixture, "2.4.3"),
    found: /server\.image\.tag 2\.4\.3 in the values, running 2\.4\.0/,
  },
  {
    check: "version-target",
    title: "the image tag latest, which names no version, in the values (I12)",
    plant: (fixture) => suspendedTag(fixture, "latest"),
    found: /server\.image\.tag "latest" in the values names no version/,
    beside: ["version-pinned"],
  },
  {
    check: "version-target",
    title: "a release candidate of the running version in the StatefulSet's template (I12)",
    plant: (fixture) => templateVersion(fixture, "2.4.0-rc1"),
    found: /image tag 2\.4\.0-rc1, running 2\.4\.0/,
  },
  {
    check: "version-pinned",
    title: "the image tag 2.4, which does not pin the patch version (I12)",
    plant: (fixture) => suspendedTag(fixture, "2.4"),
    found: /^server\.image\.tag 2\.4$/,
    beside: ["version-target"],
  },
  {
    check: "version-pinned",
    title: "a chart version range without a pinned image tag (I12)",
    plant: (fixture) => fixture.patch(RELEASE, { spec: { chart: { spec: { version: "0.x" } } } }),
    found: /chart openbao 0\.x, and no tag/,
  },
  {
    check: "version-pinned",
    title: "a chart version range with a pinned image tag, but with the chart's default server config (I12)",
    plant: (fixture) => {
      const config = valueIn(at(fixture.kube.peek(RELEASE), "spec", "values"), "server.standalone.config");
      fixture.kube.put("/api/v1/namespaces/openbao/configmaps/openbao-config", {
        data: { "extraconfig-from-values.hcl": config },
      });
      const server = { image: { tag: "2.4.0" }, standalone: { config: null } };
      fixture.patch(RELEASE, { spec: { chart: { spec: { version: "0.x" } }, values: { server } } });
    },
    found: /chart openbao 0\.x, and the chart's default server config/,
  },
];
