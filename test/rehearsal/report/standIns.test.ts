import assert from "node:assert/strict";
import { standInsOf } from "../../../rehearsal/report/standIns.ts";

describe("the list of stand-ins in the rehearsal's report", () => {
  const used = (options: object, helmController = true, ownChart = true, openbao = "2.4.0") =>
    standInsOf({
      options: { delivery: "flux", flux: false, ...options },
      commandPlugin: "real",
      helmController,
      ownChart,
      openbao,
    }).map((part) => part.split(":")[0]);
  const ofCluster = [
    "NetworkPolicy",
    "volumes",
    "External Secrets operator",
    "definition of PrometheusRules",
  ];

  it("names exactly the stand-ins that were used, and is empty on a cluster that has the real components", () => {
    assert.deepEqual(used({ context: "own" }, false), []);
    assert.deepEqual(used({ context: "own" }), ["Flux helm-controller", "openbao chart"]);
    assert.deepEqual(used({}), ["Flux helm-controller", "openbao chart", ...ofCluster]);
    assert.deepEqual(used({}, true, false), ["Flux helm-controller", ...ofCluster]);
  });

  it("names the Kubernetes plugin if an older release has stood in for it", () => {
    const options = { delivery: "helm", flux: false, context: "own" } as const;
    const parts = { options, commandPlugin: "real", helmController: false, ownChart: false } as const;
    assert.match(
      standInsOf({ ...parts, kubernetesPlugin: "stand-in", openbao: "2.4.0" }).join(),
      /^@pulumi\/kubernetes plugin.*older/,
    );
  });

  it("names the test build of OpenBao 2.7, but no release", () => {
    assert.deepEqual(used({ context: "own" }, false, false, "2.7.3-dev"), ["OpenBao 2.7"]);
    assert.deepEqual(used({ context: "own" }, false, false, "2.7.3"), []);
  });

  it("does not name helm-controller with delivery helm", () =>
    assert.deepEqual(used({ delivery: "helm" }), ["openbao chart", ...ofCluster]));

  it("names Argo CD only if its stand-in ran, and only its CRDs if the real Argo CD ran on this machine", () => {
    const options = { delivery: "external", flux: false, context: "own" } as const;
    const named = (["stand-in", "real", "cluster"] as const).map((argoCd) =>
      standInsOf({
        options,
        argoCd,
        commandPlugin: "real",
        helmController: false,
        ownChart: true,
        openbao: "2.4.0",
      }).map((part) => part.split(":")[0]),
    );
    assert.deepEqual(named, [
      ["Argo CD", "openbao chart"],
      ["definitions of Argo CD's resources", "openbao chart"],
      [],
    ]);
  });

  it("says with --flux that the chart comes from a folder, and not from source-controller", () => {
    const parts = standInsOf({
      options: { delivery: "flux", flux: true },
      commandPlugin: "real",
      helmController: true,
      ownChart: true,
      openbao: "2.4.0",
    });
    assert.match(parts.join("\n"), /standins\/chart \(from that folder: source-controller does not bring/);
  });

  it("names the chart, but not helm-controller, with --flux and Flux's real helm-controller", () =>
    assert.deepEqual(used({ flux: true }, false), ["openbao chart", ...ofCluster]));
});
