import assert from "node:assert/strict";
import manifest from "../../../package.json" with { type: "json" };
import { unobtainableTools, missingToolsMessage } from "../../../rehearsal/tools/tools.ts";
import { clientBinaries, partOf, toolList } from "../../../rehearsal/tools/toolList.ts";

describe("the list of tools that cannot be built or installed on a machine", () => {
  it("names every such tool with its reason, and suggests --context with the user's own cluster", () => {
    const message = missingToolsMessage(
      unobtainableTools([partOf("bao"), partOf("etcd")], { go: "no Go", debian: "no root" }),
    );
    assert.match(message, /^This machine lacks 2 things/);
    assert.match(message, /openbao 2\.4\.0 \(bao\): no Go/);
    assert.match(message, /etcd-server .*\(package etcd-server\): no root/);
    assert.match(message, /kind, k3d or Talos/);
    assert.match(message, /--context NAME/);
  });

  it("is empty if every missing tool can be built or installed", () => {
    assert.deepEqual(unobtainableTools([partOf("bao")], { debian: "no root" }), []);
  });

  it("contains every tool on an unsupported operating system", () => {
    assert.equal(unobtainableTools(toolList, { platform: "this system is darwin" }).length, toolList.length);
  });

  it("has an install command for each client tool, and mentions neither Linux nor --context if only clients are missing", () => {
    const lacks = unobtainableTools(clientBinaries.map(partOf), { platform: "Linux is needed" });
    assert.deepEqual(
      lacks.filter(({ command }) => command === undefined),
      [],
    );
    assert.match(missingToolsMessage(lacks), /^ +pulumi plugin install resource kubernetes 4\.34\.2$/m);
    assert.doesNotMatch(missingToolsMessage(lacks), /Linux|--context/);
  });
});

describe("the Helm version that a rehearsal accepts", () => {
  it("is 3.17 or newer, including version 4", () => {
    const fits = ["3.16.4", "3.17.0", "4.2.0"].map((version) => partOf("helm").fit.accepts(version));
    assert.deepEqual(fits, [false, true, true]);
  });
});

describe("the Pulumi plugins of a rehearsal", () => {
  it("have the versions that the npm packages ask for", () => {
    const plugins = toolList.flatMap(({ plugin }) =>
      plugin ? [[`@pulumi/${plugin.name}`, plugin.version]] : [],
    );
    const { "@pulumi/pulumi": _sdk, ...providers } = manifest.dependencies;
    assert.deepEqual(Object.fromEntries(plugins), providers);
  });
});
