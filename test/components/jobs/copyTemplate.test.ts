import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { V1StatefulSet } from "@kubernetes/client-node";
import { withoutCopyContainer } from "../../../components/cluster/copyContainer.ts";
import { checksums, COPY_COMMAND, templateWithCopy } from "../../../components/jobs/copyTemplate.ts";
import { carryJob } from "../../../components/jobs/stepJobs.ts";
import { fieldDrift } from "../../../components/release/record/fieldDrift.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

const SET: V1StatefulSet = {
  metadata: { name: "openbao" },
  spec: {
    selector: {},
    template: {
      metadata: { annotations: { own: "kept" } },
      spec: {
        initContainers: [{ name: "bao" }],
        containers: [{ name: "openbao", image: "openbao:2.4.0", securityContext: { runAsUser: 123 } }],
        volumes: [{ name: "config" }, { name: "work" }],
      },
    },
  },
  status: { replicas: 1, updateRevision: "rev-1" },
};

describe("the pod template with the init container that copies the data", () => {
  const job = carryJob({ podTimeoutSeconds: 1, copyTimeoutSeconds: 1 }, {});
  const template = templateWithCopy({ set: SET, withUser: SET, expectedFiles: {} }, job, {
    jobImage: "tools",
  });

  it("runs the copy after the user's init containers, as the server's user, on volumes that exist", () => {
    const { initContainers = [], volumes = [] } = template.spec!;
    assert.deepEqual(
      initContainers.map(({ name, securityContext }) => [name, securityContext?.runAsUser]),
      [
        ["bao", undefined],
        ["copy-to-raft-bao", 123],
        ["copy-to-raft", 123],
      ],
    );
    const names = ["data", ...volumes.map(({ name }) => name)];
    assert.equal(new Set(names).size, names.length);
    for (const { name } of initContainers.flatMap(({ volumeMounts = [] }) => volumeMounts))
      assert.ok(names.includes(name), name);
  });

  it("gives exactly the original StatefulSet once that container is removed, and does not count as drift", () => {
    const live = {
      ...SET,
      spec: { ...SET.spec, template },
      status: { replicas: 1, updateRevision: "rev-2" },
    };
    assert.deepEqual(withoutCopyContainer(live), SET);
    assert.deepEqual(fieldDrift(SET, live), []);
  });

  // The kubelet's rule is skipPermissionChange in pkg/volume/volume_linux.go of Kubernetes.
  const onNode = (node: string) => ({
    weight: 100,
    preference: { matchFields: [{ key: "metadata.name", operator: "In", values: [node] }] },
  });
  for (const [what, own, policy] of [
    [
      "the chart's defaults",
      { securityContext: { fsGroup: 1000 }, affinity: { podAntiAffinity: {} } },
      "OnRootMismatch",
    ],
    ["the same policy", { securityContext: { fsGroupChangePolicy: "OnRootMismatch" } }, "OnRootMismatch"],
    ["another policy", { securityContext: { fsGroupChangePolicy: "Always" } }, "Always"],
    [
      "the same node preference",
      {
        securityContext: {},
        affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [onNode("node-2")] } },
      },
      "OnRootMismatch",
    ],
  ] as const)
    it(`prefers the old node, has fsGroupChangePolicy ${policy}, and can be reverted, if the original pod has ${what}`, () => {
      const set = structuredClone(SET);
      Object.assign(set.spec!.template.spec!, own);
      const before = structuredClone(set);
      const quick = templateWithCopy(
        { set, withUser: set, expectedFiles: {} },
        { ...job, node: "node-2" },
        {},
      );
      assert.equal(quick.spec?.securityContext?.fsGroupChangePolicy, policy);
      assert.deepEqual(
        quick.spec.affinity?.nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution?.at(-1),
        onNode("node-2"),
      );
      assert.deepEqual(withoutCopyContainer({ ...set, spec: { ...set.spec, template: quick } }), before);
    });

  it("starts no server if the scripts are deleted after a failed copy", () => {
    const cwd = tempFolder("copy-command");
    writeFileSync(join(cwd, "unfinished"), "");
    const command = COPY_COMMAND.replace("/scratch-disk/", "./");
    assert.throws(() => execFileSync("sh", ["-c", command], { cwd, encoding: "utf8" }), {
      stdout: /was cancelled/,
    });
  });

  const cases: Record<string, { change?: (folder: string) => void; pod?: string; copies?: true }> = {
    "in openbao-0, if the scripts and the server config are the prepared ones": { copies: true },
    "in a follower's pod": { pod: "openbao-10" },
    "if the server config is the old one, for the old storage": {
      change: (folder) => writeFileSync(join(folder, "config"), "file"),
    },
    "once the scripts are deleted": { change: (folder) => rmSync(join(folder, "copyAtStart.sh")) },
    "if the scripts differ from the prepared ones": {
      change: (folder) => writeFileSync(join(folder, "copyAtStart.sh"), "echo copies too"),
    },
  };
  for (const [when, { change, pod = "openbao-0", copies }] of Object.entries(cases))
    needs("Linux").it(
      `has an init container that ${copies ? "runs the copy script" : "skips the copy and lets the server start"} ${when}`,
      () => {
        const folder = tempFolder("copy-command");
        const files = { [join(folder, "copyAtStart.sh")]: "echo copies", [join(folder, "config")]: "raft" };
        for (const [path, text] of Object.entries(files)) writeFileSync(path, text);
        change?.(folder);
        const env = { PATH: process.env["PATH"], POD_NAME: pod, CHECKSUMS: checksums(files) };
        const output = execFileSync("sh", ["-c", COPY_COMMAND.replace("/job/", "./")], {
          cwd: folder,
          env,
          encoding: "utf8",
        });
        assert.match(output, copies ? /^copies\n$/ : /^Nothing is copied/);
      },
    );
});
