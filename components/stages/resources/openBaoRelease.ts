import * as pulumi from "@pulumi/pulumi";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { OUR_MANAGERS } from "../../cluster/fieldOwners.ts";
import type { ReleaseName } from "../../release/release.ts";
import { raftLayer } from "../../release/values/raftLayer.ts";
import { valuesLayer } from "./valuesLayer.ts";

const TYPE = "openbao-migration:components:OpenBaoRelease";

export interface OpenBaoReleaseArgs extends ReleaseName {
  /** The Helm value with the config for Raft: the server's existing config with a changed storage stanza. */
  readonly raftConfig: pulumi.Input<string | object>;
  /**
   * True once the data is on Raft. From then on Git determines the values, and Pulumi ignores changes
   * to this resource's inputs.
   */
  readonly isDataOnRaft: boolean;
  /** Whether each node gets its pod's name as its id. @default true */
  readonly setNodeId?: boolean | undefined;
}

/**
 * The Helm values that switch the release from a single server to a Raft cluster. Step flip or step raft-values makes
 * sure that they are applied.
 */
export class OpenBaoRelease extends pulumi.ComponentResource {
  constructor(name: string, args: OpenBaoReleaseArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, {}, opts);
    const { namespace, release, delivery, helmRelease } = args;
    valuesLayer(
      name,
      {
        namespace,
        release,
        helmRelease,
        ...(delivery !== undefined && { delivery }),
        manager: OUR_MANAGERS.values,
        layer: "raft",
        values: raftLayer(args.raftConfig, delivery, args.setNodeId),
      },
      // Removing these values would return the server to the old, outdated store. Only a rollback may
      // do that.
      {
        parent: this,
        retainOnDelete: true,
        ...(args.isDataOnRaft && {
          ignoreChanges: [deliveryOf(args).patched === undefined ? "data" : "spec", "metadata"],
        }),
      },
    );
    this.registerOutputs({});
  }
}
