import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { Likeness } from "../../../rehearsal/like/likeness.ts";
import { KIND_CONTEXT, KindCluster } from "../../../rehearsal/scenarios/kind.ts";
import { refuseProductionCluster } from "../../../rehearsal/scenarios/productionGuard.ts";
import { listen } from "../../support/cleanUp.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { productionOf } from "../like/productionOf.ts";

const REFUSED = /the rehearsal would run on the cluster of stack prod/;

describe("rehearse --like, before it touches a cluster", () => {
  keepEnvironment("XDG_CACHE_HOME", "PATH", "KUBECONFIG");
  let dir: string;
  let like: Likeness;
  let methods: string[];

  beforeEach(() => {
    dir = tempFolder("guard");
    Object.assign(process.env, { XDG_CACHE_HOME: dir, PATH: dir, KUBECONFIG: join(dir, "config") });
    like = new Likeness("prod", productionOf(), dir, () => undefined);
    methods = [];
  });

  /** The kubeconfig of an API server whose StatefulSet has this uid; without a uid, the server is unavailable. */
  async function cluster(uid?: string): Promise<string> {
    const port = await listen(
      createServer((request, response) => {
        methods.push(request.method ?? "");
        response.writeHead(uid === undefined ? 503 : 200).end(JSON.stringify({ metadata: { uid } }));
      }),
    );
    return JSON.stringify({
      clusters: [
        { name: "c", cluster: { server: `http://127.0.0.1:${port}`, "insecure-skip-tls-verify": true } },
      ],
      users: [{ name: "u", user: {} }],
      contexts: [{ name: "mine", context: { cluster: "c", user: "u" } }],
      "current-context": "mine",
    });
  }

  async function built(uid?: string): Promise<void> {
    mkdirSync(dirname(kubeconfigPath()), { recursive: true });
    writeFileSync(kubeconfigPath(), await cluster(uid));
    await refuseProductionCluster(like, undefined, undefined);
  }

  function onKind(script: string): Promise<void> {
    writeFileSync(join(dir, "kind"), `#!/bin/sh\n[ "$1" = get ] && ${script}\n`, { mode: 0o755 });
    return refuseProductionCluster(like, KIND_CONTEXT, new KindCluster(dir, () => undefined));
  }

  it("refuses the self-built cluster if production runs on it, and sends it only a read request", async () => {
    await assert.rejects(built("uid-1"), REFUSED);
    assert.deepEqual(methods, ["GET"]);
  });

  it("refuses to delete a kind cluster of the rehearsal's name if production runs on it", async () =>
    assert.rejects(onKind(`echo '${await cluster("uid-1")}'`), REFUSED));

  it("refuses the cluster that --context names if production runs on it", async () => {
    writeFileSync(join(dir, "config"), await cluster("uid-1"));
    await assert.rejects(refuseProductionCluster(like, "mine", undefined), REFUSED);
  });

  it("accepts a throw-away cluster that does not exist, is not production's, or does not answer", async () => {
    await refuseProductionCluster(like, undefined, undefined);
    await onKind("exit 1");
    assert.deepEqual(methods, []);
    await built("uid-2");
    await built();
    assert.ok(methods.length >= 2);
  });
});
