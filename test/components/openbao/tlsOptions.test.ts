import assert from "node:assert/strict";
import type { V1SecretVolumeSource, V1VolumeMount } from "@kubernetes/client-node";
import { mountedCaFile, tlsOptions } from "../../../components/openbao/tlsOptions.ts";

const TLS = { caSecret: "ca", caKey: "ca.crt" };

function caFileOf(secret: V1SecretVolumeSource, mount: Partial<V1VolumeMount> = {}): string | undefined {
  const volumeMounts = [{ name: "tls", mountPath: "/tls", ...mount }];
  const pod = { containers: [{ name: "openbao", volumeMounts }], volumes: [{ name: "tls", secret }] };
  return mountedCaFile(pod, { ...TLS, caFile: "/tls/ca.crt" });
}

describe("the TLS options of a command in the server's pod", () => {
  it("verify the pod's name or the configured name, and skip the verification only if there is no CA file", () => {
    const server = { namespace: "ns", release: "bao" };
    assert.deepEqual(tlsOptions(server, "bao-1", "/ca"), []);
    assert.deepEqual(tlsOptions({ ...server, tls: TLS }, "bao-1", undefined), ["-tls-skip-verify"]);
    assert.deepEqual(tlsOptions({ ...server, tls: TLS }, "bao-1", "/ca"), [
      "-ca-cert=/ca",
      "-tls-server-name=bao-1.bao-internal",
    ]);
    assert.equal(
      tlsOptions({ ...server, tls: { ...TLS, serverName: "bao.svc" } }, "bao-1", "/ca")[1],
      "-tls-server-name=bao.svc",
    );
  });

  it("find the CA file in a fully mounted Secret, under a renamed key, and in a subPath mount", () => {
    assert.equal(caFileOf({ secretName: "ca" }), "/tls/ca.crt");
    assert.equal(
      caFileOf({ secretName: "ca", items: [{ key: "ca.crt", path: "root.pem" }] }),
      "/tls/root.pem",
    );
    assert.equal(
      caFileOf({ secretName: "ca" }, { mountPath: "/etc/ca.pem", subPath: "ca.crt" }),
      "/etc/ca.pem",
    );
  });

  it("use no other Secret, no mount without the CA, and no path that a shell would interpret", () => {
    assert.equal(caFileOf({ secretName: "other" }), undefined);
    assert.equal(caFileOf({ secretName: "ca", items: [{ key: "tls.crt", path: "tls.crt" }] }), undefined);
    assert.equal(caFileOf({ secretName: "ca" }, { subPath: "tls.key" }), undefined);
    assert.equal(caFileOf({ secretName: "ca" }, { mountPath: "/$(id)" }), undefined);
  });
});
