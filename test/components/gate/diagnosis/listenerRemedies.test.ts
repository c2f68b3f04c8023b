import assert from "node:assert/strict";
import { discover } from "../../../../components/cli/init/discover.ts";
import { UnexpectedReply } from "../../../../components/openbao/openBaoStatus.ts";
import { LoopbackDenied } from "../../../../components/openbao/podListeners.ts";
import { NS, RELEASE, standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { rendered, silent } from "../../../support/fixtures/sickServers.ts";
import { gateFindings, gateRow } from "../../../support/gate/gateRow.ts";

const POD = `${NS}/pods/openbao-0`;
const CONFIG_MAP = `${NS}/configmaps/openbao-config`;
const TLS = { tls: { caSecret: "ca", caFile: "/tls/ca.crt" } };
const NOT_TLS = Object.assign(new Error("not TLS"), { code: "ERR_SSL_WRONG_VERSION_NUMBER" });
const NOT_HTTP = new UnexpectedReply("not HTTP", 400);

function listener(address: string, hasTls: boolean, more = ""): string {
  const tls = hasTls ? 'tls_cert_file = "/tls/tls.crt"' : "tls_disable = true";
  return `listener "tcp" {\n address = "${address}"\n ${tls}\n${more}}\n`;
}

function serverWith(listeners: string): GateFixture {
  const config = `${listeners}storage "file" {\n path = "/openbao/data"\n}\n`;
  return rendered(standaloneFixture())
    .patch(CONFIG_MAP, { data: { "extraconfig-from-values.hcl": config } })
    .patch(RELEASE, { spec: { values: { server: { standalone: { config } } } } })
    .patch(POD, { status: { podIP: "10.1.2.3" } });
}

async function findings(fixture: GateFixture, values: Record<string, unknown> = {}): Promise<string> {
  return (await gateFindings(fixture, values)).replace(/\s+/g, " ");
}

for (const loopbackHasTls of [false, true])
  describe(`a server with TLS only on ${loopbackHasTls ? "the loopback address" : "the pod's address"}`, () => {
    const mixed = () =>
      serverWith(listener("127.0.0.1:8200", loopbackHasTls) + listener("POD_IP:8200", !loopbackHasTls));
    const unanswering = () => silent(mixed(), loopbackHasTls ? NOT_HTTP : NOT_TLS);
    const [matching, other] = loopbackHasTls ? [TLS, {}] : [{}, TLS];

    it("is refused because its two listeners differ in TLS, with and without the config key tls", async () => {
      for (const text of [await findings(mixed(), matching), await findings(unanswering(), other)]) {
        assert.match(text, /loopback listener on 127\.0\.0\.1:8200 .* the other listener on POD_IP:8200/);
        assert.match(text, /give the listener on 127\.0\.0\.1:8200 .* delete pod openbao-0/);
        assert.doesNotMatch(text, /listener-tls|server-config|but the stack's config has/);
      }
    });

    it("is accepted for one replica only if the config key tls matches the loopback listener", async () => {
      for (const id of ["listener-tls", "server-config", "server-addresses"]) {
        const { outcome } = await gateRow(mixed(), id, { ...matching, stage: "cutover", replicas: 1 });
        assert.ok(!["FAIL", "UNKNOWN"].includes(outcome), id);
      }
      assert.match(
        await findings(unanswering(), { ...other, replicas: 1 }),
        /TLS on 127\.0\.0\.1:8200, which this program connects to, but the stack's config has/,
      );
    });

    it("gets the config key tls from the command init if and only if the loopback listener has TLS", async () => {
      const { kube, access } = mixed();
      const server = { namespace: "openbao", release: "openbao" };
      const { tls, hasMixedTls } = await discover(kube, "test", server, (_config, read) => read(access));
      assert.deepEqual([tls !== undefined, hasMixedTls], [loopbackHasTls, true]);
    });
  });

describe("a server that was started before its listener got TLS", () => {
  it("gets the advice to restart its pod, and not to remove the config key tls", async () => {
    const fixture = silent(serverWith(listener("[::]:8200", true)), NOT_TLS).patch(CONFIG_MAP, {
      metadata: { managedFields: [{ time: "2099-01-01T00:00:00Z", fieldsV1: { "f:data": {} } }] },
    });
    const text = await findings(fixture, TLS);
    assert.match(text, /started before the server config changed.* delete pod openbao-0/);
    assert.doesNotMatch(text, /config rm/);
  });
});

describe("a listener whose PROXY protocol setting denies unauthorized addresses", () => {
  const denying = (list: string) =>
    serverWith(
      listener(
        "[::]:8200",
        false,
        `proxy_protocol_behavior = "deny_unauthorized"\nproxy_protocol_authorized_addrs = "${list}"\n`,
      ),
    );

  it("is refused in the first preview if it denies the pods' addresses, without advice to restart the server", async () => {
    const text = await findings(denying("127.0.0.1"));
    assert.match(text, /server-addresses.*do not include the pods' addresses, such as 10\.1\.2\.3/);
    assert.doesNotMatch(text, /delete pod/);
  });

  it("is accepted if it admits the pods, or if no follower will join", async () => {
    assert.doesNotMatch(await findings(denying("127.0.0.1,10.0.0.0/8")), /proxy_protocol/);
    assert.doesNotMatch(await findings(denying("127.0.0.1"), { replicas: 1 }), /proxy_protocol/);
  });

  it("is named as the cause if it denies this program's port-forward", async () =>
    assert.match(
      await findings(silent(denying("10.0.0.0/8"), new LoopbackDenied("127.0.0.1"))),
      /has not connected to openbao-0.*add 127\.0\.0\.1 to proxy_protocol_authorized_addrs/,
    ));
});
