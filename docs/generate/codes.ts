/** The codes that checks, steps and their messages name; data for docs/codes.md. */
export const CODES: Readonly<Record<string, readonly [cause: string, remedy: string]>> = {
  F1: [
    "The run was killed between two steps.",
    "Run the stage again. Each step first looks whether it is done.",
  ],
  F2: [
    "The run was killed just before or after a change.",
    "Run the stage again. The step looks at the cluster, and goes on from what it finds.",
  ],
  F3: ["The run got Ctrl-C.", "Type what `status` says."],
  F4: [
    "The run got Ctrl-C twice, or was killed.",
    "If Pulumi says that the stack is locked, run `pulumi cancel`. Then run the stage again.",
  ],
  F5: [
    "Pulumi's state or the journal is lost, or belongs to another server.",
    "Check `context` and `namespace`. A lost state needs only a new stack with the same config: docs/troubleshooting.md#pulumi-does-not-run.",
  ],
  F6: [
    "Pulumi's state is cut short, or is an older one.",
    "Put the `.bak` file beside the state file in its place, and run the stage again.",
  ],
  F7: [
    "Pulumi's state has operations that never ended.",
    "Run the stage again. Pulumi's warning does no harm.",
  ],
  F8: ["A second run uses the same stack.", "Let the first one end. `status` names it."],
  F9: [
    "A second run comes from another Pulumi backend.",
    "Let the first one end. The Lease keeps the two apart.",
  ],
  F10: [
    "A lock was removed while its run was still alive.",
    "End one of the two runs, and run the stage again.",
  ],
  F11: [
    "The API server is out of reach.",
    "Make `kubectl version` work with the config's context, then run the stage again.",
  ],
  F12: [
    "The API server answers 409, 429 or 5xx for longer than the program retries.",
    "Run the stage again once the API server is well.",
  ],
  F13: ["A change was made, but its answer was lost.", "Run the stage again. It finds the change."],
  F14: [
    "A connection to a pod was cut, or a snapshot takes longer than the listener allows.",
    "Run the stage again. For a snapshot, raise the listener's `http_read_timeout`, or run from a machine nearer to the cluster.",
  ],
  F15: [
    "A new store was initialised, but the answer with its keys was lost.",
    "Run the stage again. It sets that empty store aside and makes another.",
  ],
  F16: [
    "The Job that copies the data was evicted or ended.",
    "Run the stage again. The file storage is as it was.",
  ],
  F17: [
    "A Job that copies the data was killed, often for lack of memory.",
    "Give the Jobs more memory by `jobResources`, and run the stage again.",
  ],
  F18: [
    "The node lost power during or soon after the copy, or its disk is damaged.",
    "Remove no file from the volume, and run the stage again when the node is back. Only a verified copy is used: docs/concepts.md#after-a-power-failure.",
  ],
  F19: [
    "The volume has a Raft store that this move did not make.",
    "Find out who made it and whether clients wrote to it. Move `vault.db` and `raft/` into another folder only if you can do without it.",
  ],
  F20: [
    "The file storage has empty, unreadable or half-written files, for instance after a power failure.",
    "Correct the owner of the files that the message names, or move the damaged files off the volume. Then run the stage again.",
  ],
  F21: [
    "An entry is larger than Raft takes by default.",
    "Nothing: the program raises `max_entry_size` for the entries that stage backup has seen.",
  ],
  F22: [
    "A server or another pod uses the volume while the data is moved.",
    "Stop that pod and whatever starts it, then run the stage again.",
  ],
  F23: [
    "The content is not what the inventory lists, or the inventory is gone.",
    "See the names, and accept what was changed on purpose: docs/troubleshooting.md#the-content-differs.",
  ],
  F24: [
    "The unseal key does not open this store, there are too few key shares, or the seal's key is out of reach.",
    "Put the right key into the key Secret and name all needed shares in `keySecret.unsealKey`, or set `unseal: people`. With auto-unseal, make its key reachable.",
  ],
  F25: [
    "The key Secret is missing, empty, or has a placeholder.",
    "Set `keySecret` to the Secret with the real keys. If people hold them, set `unseal: people` and `tokenFile`.",
  ],
  F26: [
    "Somebody changed the key Secret during the move.",
    "Stop whatever writes it. Restore it from its copy `NAME-kept-...` with the command in the message.",
  ],
  F27: [
    "The token is wrong, has expired, or lacks a right.",
    "Make a new one as docs/security.md#the-token says, and put it in the old one's place.",
  ],
  F28: ["The snapshot file is cut short or damaged.", "Take or download the snapshot again."],
  F29: [
    "The stored key does not open the snapshot: it is from another cluster, or from before a rekey.",
    "Use a snapshot of this store, or put the key of that time into the key Secret.",
  ],
  F30: [
    "A snapshot or backup is too old.",
    "Take a new one. Raise `snapshot.maxAgeHours` only if you can do without the writes since.",
  ],
  F31: [
    "The newest Velero backup is partial, or lacks the volume.",
    "Make a backup that has OpenBao's volume, and check that it is Completed.",
  ],
  F32: ["The place for a backup is full.", "Make room there, and take the backup again."],
  F33: [
    "The data volume has no room for the copy and the Raft store.",
    "Enlarge the claim, or remove files that are not OpenBao's.",
  ],
  F34: [
    "A data volume is nearly full on Raft.",
    "Enlarge the claim. Do not delete the old file storage before stage land.",
  ],
  F35: ["An audit volume is full.", "Enlarge the claim, or move old logs away."],
  F36: ["A server cannot write its audit log.", "Give the file and its folder to the server's user."],
  F37: [
    "A volume is not bound, or cannot be attached to its node.",
    "`kubectl describe pvc` says why. Each node needs a volume of its own.",
  ],
  F38: [
    "A volume would be deleted with its claim, or the kept file storage cannot be reached.",
    "Set the volume's reclaim policy to Retain. Do not delete claims during the move.",
  ],
  F39: [
    "The image cannot be pulled, or has another version than the server.",
    "Set `server.image.tag` to the version that runs, and let each node pull it.",
  ],
  F40: [
    "The server's pod was evicted or replaced between two steps.",
    "Run the stage again. Keep `updateStrategyType: OnDelete`, and drain no node meanwhile.",
  ],
  F41: [
    "A node is lost.",
    "Bring the node back, and run the stage again. The data of the first server can be moved only on its node.",
  ],
  F42: [
    "A follower does not stay up, or the leader is lost while one joins.",
    "Mend what the follower's log says: docs/troubleshooting.md#a-follower-fails.",
  ],
  F43: ["Most voters are lost, so no server leads.", "Start and unseal them. Delete no volume."],
  F44: [
    "Port 8201 is closed between the servers.",
    "Open it in the policy or firewall that the message names.",
  ],
  F45: [
    "Port 8200 is closed between the servers.",
    "Open it in the policy or firewall that the message names. Followers join through it.",
  ],
  F46: [
    "A network policy keeps the servers apart, or is enforced late.",
    "Keep the policies `openbao-raft`, remove a rule that denies the ports, and run stage network again.",
  ],
  F47: ["The leader is cut off in one direction.", "Mend the network of its node, then run the stage again."],
  F48: [
    "The network between the servers is slow, or loses packets.",
    "Mend it. If elections keep coming, raise `performanceMultiplier`.",
  ],
  F49: [
    "A server's name does not resolve, or goes through a proxy.",
    "Check the cluster's DNS, the headless Service `RELEASE-internal`, and the server's `NO_PROXY`.",
  ],
  F50: [
    "A call through a Service reaches another pod than was meant.",
    "Nothing for the program, which names each pod. By hand, use `kubectl exec` on one pod.",
  ],
  F51: [
    "Something else initialises a server that should join.",
    "Stop that Job, hook or sidecar. The next run sets the follower's own store aside.",
  ],
  F52: ["A follower gets its key before it has joined.", "Give key shares only when the run asks for them."],
  F53: [
    "Somebody resumed Flux, synced Argo CD or upgraded the release during the move.",
    "Pause that writer again, and check the values: docs/troubleshooting.md#somebody-changed-the-release.",
  ],
  F54: [
    "An upgrade of the release failed.",
    "`kubectl describe helmrelease` or `helm history` says why. Mend that, and run the stage again.",
  ],
  F55: [
    "The new values change a field of the StatefulSet that cannot be changed.",
    "Set that value to what the live StatefulSet has.",
  ],
  F56: [
    "The values say Raft, but the data was not moved.",
    "Do not initialise the server. Put the standalone values back, and let stage cutover change them.",
  ],
  F57: [
    "A Job of your own initialised the new store first.",
    "Suspend that Job. Its keys are where it put them; do not overwrite the old ones.",
  ],
  F58: [
    "A disruption budget blocks each drain, or protects nothing.",
    "Keep one budget for the servers, which lets one of three go.",
  ],
  F59: [
    "A right, a quota or an admission policy refuses what the move needs.",
    "Grant what the message names: docs/security.md#rights-in-kubernetes. For a quota or LimitRange set `jobResources`.",
  ],
  F60: ["This machine's clock differs from the cluster's.", "Synchronise the clock that is wrong."],
  F61: [
    "The listener's certificate is not trusted, or lacks a name.",
    "Set `tls` to its CA and name: docs/config.md#tls.",
  ],
  F62: ["A value of the config is not what its key takes.", "Correct the key that the preview names."],
  F63: [
    "A server gives an answer that cannot be read.",
    "Check that the config names OpenBao's StatefulSet, and run the stage again.",
  ],
  F64: [
    "The approval is out of date: the cluster, the config or a file changed after the preview, or the plan was not rehearsed.",
    "Run the stage again, which previews again. For missing evidence see docs/rehearsal.md.",
  ],
  F65: [
    "This machine's disk is full or read-only.",
    "Make room, or name another folder. Then run the stage again.",
  ],
  F66: [
    "The program or its target changed between two stages.",
    "Follow the upgrade steps in CHANGELOG.md, and rehearse again.",
  ],
  F67: [
    "A rollback is under way or was interrupted, or this way back is not possible: the move has landed, no server leads, or file storage cannot hold a name.",
    "Let it end before you move again, or take another way: docs/rollback.md.",
  ],
  F68: [
    "The old file storage has served again, or old values were applied after the move.",
    "Unseal nothing until you know which store has the newest writes: docs/troubleshooting.md#openbao-is-down.",
  ],
  F69: [
    "Git does not say what runs, or cannot be written.",
    "Merge the branch, or correct the file that the message names. Then run the stage again.",
  ],
  F70: [
    "No server leads, or the leader does not hand over.",
    "Unseal all voters. Restart the server that the message names.",
  ],
  F71: [
    "A mount does not come up with the image that was tried, because that image lacks its plugin or cannot run it.",
    "Install the plugin, or disable the mount if nobody uses it, before you upgrade.",
  ],
  H1: [
    "New keys are stored in the key Secret, and then a snapshot is restored that needs the old key. Every later restart stays sealed.",
    "Put the old key back from its copy `NAME-kept-...`.",
  ],
  H2: [
    "The server does not run on the storage that the step expects. On file storage, `raft snapshot save` cannot work, so a nightly Job that calls it has saved nothing.",
    "Start the server, and set `carry` to what fits its storage: docs/data-paths.md.",
  ],
  H3: [
    "A snapshot is restored without force on a new cluster, which has other keys.",
    "Use `carry: restore`, which forces it into one empty node.",
  ],
  H4: [
    "Only port 8201 is opened. A follower joins through port 8200.",
    "Open both ports; stage network does.",
  ],
  H5: [
    "The values change to Raft and to three replicas at once. Two pods start on empty volumes beside the data.",
    "Apply only the values that the run shows, with one replica first.",
  ],
  H6: [
    "Git has one version of the keys, and the cluster another.",
    "Find out which opens the store, and put that into both places.",
  ],
  H7: [
    "A node that has not joined yet gets a wrong key. Whether that harms it is not settled.",
    "Give a follower its key only after it has joined, as the run asks.",
  ],
  I1: [
    "Two writers change the release back and forth between file storage and Raft.",
    "Let only one tool apply the chart, and leave it paused until stage land.",
  ],
  I2: [
    "A server starts on an empty store, and an automatic init overwrites the keys of the real one.",
    "Do not initialise it. Suspend the Job that would, and run the stage again.",
  ],
  I3: [
    "Init and unseal go through the plain Service, and reach another pod.",
    "Check `context` and `namespace`. Let your scripts name one pod.",
  ],
  I4: [
    "With the update strategy OnDelete, the pod keeps its old config after the values changed.",
    "Run the stage again, which replaces the pod. Before the cutover, restart the pod yourself.",
  ],
  I5: [
    "With OrderedReady and a probe that fails while sealed, the next follower is never created.",
    "Unseal the followers one after the other, as the run asks.",
  ],
  I6: [
    "`podManagementPolicy` cannot be changed in a live StatefulSet, and the chart's default has changed.",
    "Set `server.podManagementPolicy` to what the StatefulSet has.",
  ],
  I7: [
    "Pods that are ready but sealed get requests, and answer 503.",
    "Unseal them. Point clients at the Service `RELEASE-active`.",
  ],
  I8: [
    "Sealed pods fail a probe. Flux then waits for them, uninstalls the release and installs it again.",
    "Let the liveness probe pass while sealed, and leave the HelmRelease suspended until stage land.",
  ],
  I9: [
    "A mutating webhook freezes the labels of service registration. The active Service has no endpoint.",
    "Let the webhook act only when a pod is created.",
  ],
  I10: [
    "With service registration, the server does not start while it cannot reach the API server.",
    "Allow the servers' pods to reach the API server.",
  ],
  I11: [
    "OpenBao cannot open the store on Raft. Version 2.5.0 cannot unseal a moved store.",
    "Upgrade to 2.5.1 or newer first. If the trial's copy failed, its own message says why.",
  ],
  I12: [
    "OpenBao 2.7 has no file storage. An automatic update leaves the old store without a server.",
    "Pin `server.image.tag` until stage land.",
  ],
  I13: [
    "An entry larger than `max_entry_size` stops the copy.",
    "Run stage backup again, which measures the entries, or delete that entry.",
  ],
  I14: [
    "`bao operator migrate` was killed. It does not go on in a Raft store that has data, and its lock keeps the old server from starting.",
    "Run the stage again, which copies from the start. For the lock of a run by hand, `bao operator migrate -reset`.",
  ],
  I15: [
    "`cluster_addr` or the node's id is missing, or is not what the node will have.",
    "Remove your own `cluster_addr`, and let the chart set it.",
  ],
  I16: ["Plain `bao operator migrate` from Raft to files loses mounts.", "Go back as docs/rollback.md says."],
  I17: [
    "A copy is made beside the mounted volume and not on it. It is gone with the pod.",
    "Keep the store at the top of the chart's data claim. The preview prints the steps.",
  ],
  I18: [
    "The file storage is damaged, incomplete or elsewhere, or the Job's image lacks a tool to read it.",
    "Check the volume and the storage's `path`. For a missing tool, set `jobImage`.",
  ],
  I19: [
    "A snapshot is forced into three running nodes, and the active one is left out.",
    "Restore on one node, and then add the others, as `carry: restore` does.",
  ],
  I20: [
    "After a restore the other pods cannot be unsealed, or serve old policies.",
    "Restart them, and unseal them with the snapshot's key.",
  ],
  I21: [
    "The restore command of 2.6.1 ends with an error although it worked.",
    "Judge by `bao status`, as the program does.",
  ],
  I22: [
    "A snapshot of a store that was upgraded from Vault cannot be restored, because of its key size.",
    "Use `carry: none`, which restores nothing.",
  ],
  I23: [
    "A snapshot that was taken through a standby is empty or broken, or never ends.",
    "Take it from the active server.",
  ],
  I24: [
    "A snapshot agent ends with 0 although it uploaded nothing, or hangs and blocks the next runs.",
    "Check the file that it made, and give its CronJob a deadline.",
  ],
  I25: [
    "Velero saves only volumes that running pods mount. A backup may be PartiallyFailed, or lack OpenBao's volume.",
    "Make a new backup while the server runs, and check its list of volumes.",
  ],
  I26: [
    "Velero restores the volumes of single Raft nodes, and the pods crash.",
    "Back up Raft by its own snapshots: docs/day-after.md.",
  ],
  I27: [
    "With self-initialisation and `retry_join`, each pod forms a cluster of its own.",
    "Remove the `initialize` stanza or script before the move.",
  ],
  I28: [
    "The servers are not one cluster with one leader, for example with two cluster ids.",
    "Stop the pod whose cluster id is not the first server's, and find out what initialised it. Delete no volume that clients wrote to.",
  ],
  I29: [
    "A join after a fixed sleep meets an election. The retry fails, because the init cannot run twice.",
    "Use `retry_join` in the server config, and no script.",
  ],
  I30: [
    "A join through a load-balanced address fails before OpenBao 2.6.0.",
    "Name each pod in `retry_join`.",
  ],
  I31: [
    "A follower joins and stays sealed, because the leader cannot reach its `cluster_addr`.",
    "Open port 8201, and let the pod's own name resolve.",
  ],
  I32: [
    "A node with old data never tries to join again. A changed address breaks the voters.",
    "Move the old Raft files away from that follower's volume.",
  ],
  I33: [
    "Scaling down and up again brings back volumes with old Raft data.",
    "If you need nothing on that follower's claim, delete it. While no server leads, delete none.",
  ],
  I34: ["A full audit volume blocks every request.", "Enlarge the claim, or move old logs away."],
  I35: [
    "The release has another number of replicas than the step expects. The chart renders three if `replicas` is a text.",
    "Write `server.ha.replicas` as a number, and let nothing else scale the StatefulSet.",
  ],
  I36: [
    "With one replica, the chart's disruption budget allows no disruption, so a node cannot be drained.",
    "Set `server.ha.disruptionBudget.enabled: false` for one node. With more, let it allow one.",
  ],
  I37: ["The chart's disruption budget and one of your own select the same pods.", "Keep one of the two."],
  I38: [
    "A suspended Kustomization does not stop its HelmRelease.",
    "Let the program suspend both. Set `delivery` to who really applies the chart.",
  ],
  I39: [
    "After the pause, what runs differs from what was landed.",
    "Correct the object or the file that the message names, and run stage land again.",
  ],
  I40: [
    "A changed ConfigMap restarts no pod.",
    "Restart the server before the move, so that it runs the config that the release has.",
  ],
  I41: [
    "A ReadWriteOnce volume meets a second Job, an autoscaled node or an eviction.",
    "Let running Jobs end, and switch autoscalers of the StatefulSet off until stage land.",
  ],
  I42: [
    "No node has a place for a server. Stopping one frees its place, and another pod may take it.",
    "Add or uncordon a node, or correct taints, nodeSelector or affinity.",
  ],
  I43: [
    "In older versions, rotating the root key of a Shamir seal lost all shares.",
    "Nothing: the supported versions have the fix.",
  ],
  I44: [
    "The endpoints for rekey and generate-root are off by default in newer versions, or need a token.",
    "Keep a way to a new root token: docs/seals.md#the-root-token.",
  ],
  I45: [
    "In a seal migration, nodes that restart in the wrong order break the quorum.",
    "Restart no server by hand. Make the seal's key reachable, and run the stage again.",
  ],
  I46: [
    "A snapshot of a store with a transit seal needs the same seal key.",
    "Keep that key for as long as you keep the snapshot.",
  ],
  I47: [
    "The command plugin of Pulumi prints a command's output in a diff, even if it is marked as a secret.",
    "Nothing: no step prints a secret.",
  ],
  I48: [
    "Generated secrets exist only in OpenBao, and no Job of a reseed makes them again.",
    "Use `carry: migrate`, or name the paths in `reseed.jobs` or `reseed.discard`.",
  ],
  I49: [
    "Bootstrap files in Git overwrite live Secrets.",
    "Put the live keys into Git, or stop applying that file.",
  ],
  I50: [
    "A node's Raft file cannot be read after a restart.",
    "While the other nodes serve, delete that node's pod and data claim. It joins again.",
  ],
  I51: [
    "A second config file names another storage, and wins over the chart's own server config.",
    "Remove the `storage` block from that file.",
  ],
  I52: [
    "Plugins, certificates or log folders lie on the first server's volume only. The other servers lack them.",
    "Put them into the image, a Secret or an init container.",
  ],
  I53: [
    "The certificate holds for the first server's name only. No other server can join.",
    "Issue it for `*.RELEASE-internal`, too.",
  ],
};
