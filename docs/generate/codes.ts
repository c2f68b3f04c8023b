/**
 * The cause and the remedy of each code, such as [F24], that a message can end with or that a check refers to.
 * docs/codes.md is generated from this table.
 *
 * A code stands for one cause. Give a new cause the next free F number, and never reuse or renumber a code, because
 * users' logs and reports contain them. A code that the program does not name has no entry.
 */
export const CODES: Readonly<Record<string, readonly [cause: string, remedy: string]>> = {
  F3: [
    "The run was interrupted with Ctrl-C, or its terminal was closed.",
    "Run the `status` command, and then the command that it prints.",
  ],
  F5: [
    "Pulumi's state or the journal in the cluster is lost, or belongs to another OpenBao server, or the config contradicts the journal.",
    "Check `context` and `namespace` in the config. If Pulumi's state is lost, run `init` in a new folder: docs/troubleshooting.md#taking-over.",
  ],
  F8: [
    "A second run is using the same Pulumi stack.",
    "Wait until the first run has ended. The `status` command shows who started it.",
  ],
  F9: [
    "Another run, for example from another Pulumi backend, is working on the same OpenBao server.",
    "Wait until the other run has ended. The Lease in the cluster lets only one run work at a time.",
  ],
  F10: [
    "A lock was removed while the run that owned it was still running.",
    "Stop one of the two runs, and run the stage again.",
  ],
  F11: [
    "The Kubernetes API server cannot be reached, or your login is about to expire.",
    "Make sure that `kubectl version` works with the context in the config, and run the stage again.",
  ],
  F13: [
    "A request changed something, but its response was lost.",
    "Run the stage again. The step detects that the change was made.",
  ],
  F14: [
    "A connection to a pod was interrupted, or transferring a snapshot takes longer than OpenBao's listener allows.",
    "Run the stage again. For a snapshot, raise the listener's `http_read_timeout`, or run the program on a machine that is closer to the cluster.",
  ],
  F15: [
    "A new, empty store was initialised, but the response that contained its keys was lost.",
    "Run the stage again. It moves that empty store aside and initialises another one.",
  ],
  F16: [
    "A Job of the migration was evicted, deleted or interrupted before it had finished.",
    "Run the stage again. The step checks the volume and repeats the missing work.",
  ],
  F17: [
    "A Job of the migration was killed, usually because it ran out of memory.",
    "Give the Jobs more memory with `jobResources`, and run the stage again.",
  ],
  F18: [
    "Files on the data volume were lost or damaged, because the node lost power or its disk is faulty.",
    "Do not remove any file from the volume. Run the stage again when the node is healthy. The program only uses a copy that it has verified: docs/concepts.md#after-a-power-failure.",
  ],
  F19: [
    "The data volume contains a Raft store that this migration did not create, or cannot account for.",
    "Find out who created the store and whether clients wrote to it. Move `vault.db` and `raft/` to another folder only if you do not need their data.",
  ],
  F20: [
    "The old store contains empty, malformed, unreadable or half-written files, for example after a power failure.",
    "Correct the owner of unreadable files. On file storage, list damaged files with the command in the message, and restore them or move them out of the storage. Never remove a file of PebbleDB. Then run the stage again.",
  ],
  F22: [
    "An OpenBao server or another pod is using a data volume, or may start to use it, while the program has to work on that volume alone.",
    "Stop that pod and whatever starts it, and run the stage again.",
  ],
  F23: [
    "The content of OpenBao, or of a test copy, differs from the inventory in a way that ordinary client activity does not explain. A strict comparison stops for every missing item.",
    "Read the list of the items that differ, and accept those that were changed on purpose: docs/troubleshooting.md#the-content-differs.",
  ],
  F24: [
    "The unseal key does not unseal this store, there are too few key shares, or the auto-unseal key cannot be reached.",
    "Keep the rejected key. Add the right one to the key Secret, and list all required shares in `keySecret.unsealKey`, or set `unseal: people`. With `keyFile`, name a new file. With auto-unseal, make sure that the server can reach its key.",
  ],
  F25: [
    "The key Secret or the key file is missing or empty, or contains a placeholder.",
    "Set `keySecret` to the Secret that contains the real keys, or `keyFile` to a file that contains them. If key holders have the key shares, set `unseal: people` and `tokenFile`.",
  ],
  F26: [
    "Somebody changed the unseal key in the key Secret or the key file during the migration.",
    "Stop whatever writes to the Secret. Restore the Secret from its copy `NAME-kept-...` with the command in the message. With `keyFile`, put the earlier file back.",
  ],
  F27: [
    "The OpenBao token is missing, was revoked, has expired, or lacks a permission.",
    "Create a new token as docs/security.md#the-token describes, and store it in place of the old one. If nobody can log in, see docs/security.md#if-you-have-no-valid-token.",
  ],
  F28: ["The snapshot file is truncated or damaged.", "Take or download the snapshot again."],
  F29: [
    "The stored unseal key does not fit the snapshot. The snapshot is from another cluster, or was taken before a rekey.",
    "Use a snapshot of this store, or put the key that was valid when the snapshot was taken into the key Secret.",
  ],
  F30: [
    "A snapshot or backup is too old.",
    "Take a new one. For a snapshot, raise `snapshot.maxAgeHours` only if you can afford to lose everything that was written since.",
  ],
  F31: [
    "No recent Velero backup is Completed and has the data of OpenBao's volume.",
    "Create a backup that includes OpenBao's volume, and check that its phase is Completed.",
  ],
  F33: [
    "The data volume has too few free bytes or inodes for a copy of the old store or for the new store, or is not writable.",
    "Check that the server's user can write to the volume. Remove files that do not belong to OpenBao, or raise `spec.resources.requests.storage` in each server's data claim: docs/troubleshooting.md#the-data-volume-is-too-small.",
  ],
  F34: [
    "The data volume of a Raft node is nearly full.",
    "Do not delete the old store before stage land, because a rollback needs it. Raise `spec.resources.requests.storage` in each server's data claim: docs/troubleshooting.md#the-data-volume-is-too-small.",
  ],
  F35: [
    "An audit volume is full.",
    "Move old logs off the volume, or raise `spec.resources.requests.storage` in each server's audit claim: docs/troubleshooting.md#the-data-volume-is-too-small.",
  ],
  F36: [
    "A server cannot create or write its audit log.",
    "Make sure that the log's folder exists, and that the folder and the file belong to the server's user.",
  ],
  F37: [
    "A volume is not bound, cannot be attached to its node, or cannot be mounted by a Job while the server uses it.",
    "`kubectl describe pvc` shows the reason. Each server needs a volume of its own.",
  ],
  F38: [
    "A volume would be deleted together with its PersistentVolumeClaim, or the volume with the old store is not available.",
    "Set the volume's reclaim policy to Retain. Do not delete PersistentVolumeClaims during the migration.",
  ],
  F39: [
    "The OpenBao image cannot be pulled, or its version differs from that of the running server.",
    "Set `server.image.tag` to the running version, and make sure that every node can pull that image.",
  ],
  F40: [
    "A server's pod was evicted, restarted or replaced when the program did not expect it.",
    "Run the stage again. Keep `updateStrategyType: OnDelete`, and do not drain nodes during the migration.",
  ],
  F41: [
    "The Kubernetes node of a server is down or not ready.",
    "Bring the node back, and run the stage again. The data of the first server can only be migrated on that server's node.",
  ],
  F42: [
    "A follower keeps crashing or hangs, or the leader is lost while a follower joins.",
    "Fix the problem that the follower's log reports: docs/troubleshooting.md#a-follower-fails.",
  ],
  F43: [
    "Servers are down or sealed. If that is true of most voters, the cluster has no leader.",
    "Start the servers, and unseal them with the `unseal` command. Do not delete any volume. If most servers have lost their data, see docs/lost-quorum.md.",
  ],
  F44: [
    "Port 8201, which Raft uses, is blocked between the servers.",
    "Allow the port in the network policy or firewall that the message names.",
  ],
  F45: [
    "Port 8200, through which followers join, is blocked between the servers.",
    "Allow the port in the network policy or firewall that the message names.",
  ],
  F46: [
    "A network policy blocks traffic between the servers, takes effect late, or cuts an unsealer off.",
    "Keep the policies named `openbao-raft`, remove any rule that denies ports 8200 and 8201, and run stage network again. Allow an unsealer's egress with a policy of your own.",
  ],
  F48: [
    "The leader keeps changing, because the network between the servers is slow or loses packets, or because a server is short of CPU or waits for its disk.",
    "Remove the bottleneck. If the elections continue, raise `performanceMultiplier`: docs/troubleshooting.md#the-leader-keeps-changing.",
  ],
  F49: [
    "A server's DNS name does not resolve, or requests to it are sent through a proxy.",
    "Check the cluster's DNS, the servers' egress to it, the headless Service `RELEASE-internal`, and the server's `NO_PROXY` variable.",
  ],
  F51: [
    "Something other than this program initialises a server that is meant to join the cluster.",
    "Stop the Job, hook or sidecar that does it. The next run moves the follower's own store aside.",
  ],
  F52: [
    "A follower receives its unseal key before it has joined the cluster.",
    "Enter key shares only when the run asks for them.",
  ],
  F53: [
    "Somebody resumed Flux, synced Argo CD, or changed the Helm release during the migration.",
    "If the old Helm values were applied, run the `repair` command. Otherwise pause that tool again, and check the Helm values: docs/troubleshooting.md#somebody-changed-the-release.",
  ],
  F54: [
    "The Helm release could not be upgraded.",
    "`kubectl describe helmrelease` or `helm history` shows the reason. Fix it, and run the stage again.",
  ],
  F55: [
    "The new Helm values change an immutable field of the StatefulSet.",
    "Set that value to what the live StatefulSet has.",
  ],
  F56: [
    "The Helm values already select Raft, but the data is still in the old store.",
    "Do not initialise the server. Restore the standalone values, and let stage cutover change them.",
  ],
  F57: [
    "Another program, such as one of your own Jobs, initialised the new store first.",
    "Suspend that Job. The keys of the new store are wherever the Job saved them. Do not overwrite the old keys.",
  ],
  F58: [
    "A PodDisruptionBudget blocks every node drain, or protects no server.",
    "Keep exactly one PodDisruptionBudget for the servers, and let it allow one of three pods to be unavailable.",
  ],
  F59: [
    "A missing Kubernetes permission, a quota or an admission policy rejects something that the migration needs, or a stray pod has the labels of a server.",
    "Grant what the message names: docs/security.md#kubernetes-permissions. For a ResourceQuota or LimitRange, set `jobResources`.",
  ],
  F60: [
    "The clock of this machine differs from the cluster's clock.",
    "Synchronise whichever clock is wrong.",
  ],
  F61: [
    "The TLS connection to OpenBao's listener fails. The certificate is not trusted or lacks a name, or the listener does not use TLS.",
    "Set `tls` to the certificate's CA and to one of its names: docs/config.md#tls.",
  ],
  F62: [
    "A config key is missing or has an invalid value.",
    "Correct the key that the message names: docs/config.md.",
  ],
  F64: [
    "The approval is out of date, because the cluster, the config or a file changed after the preview, or the plan has not been rehearsed.",
    "Run the stage again to get a new preview. If the evidence of a rehearsal is missing, see docs/rehearsal.md.",
  ],
  F65: [
    "A file cannot be written on this machine. Its folder is missing or read-only, or the disk is full.",
    "Create the folder, free some space, or choose another path. Then run the stage again.",
  ],
  F66: [
    "The version of this program, or the server that it targets, changed between two stages.",
    "After an upgrade, follow the steps in CHANGELOG.md, and rehearse again. Otherwise check that your kubeconfig leads to the right cluster.",
  ],
  F67: [
    "A rollback is in progress or was interrupted.",
    "Let the rollback finish, in the mode in which it began, before you migrate again: docs/rollback.md#if-a-rollback-is-interrupted.",
  ],
  F68: [
    "The old store is or was in use again after the data had been copied to Raft, or the Helm values select it again, so the two stores may differ.",
    "Do not unseal any server until you know which store has the latest writes: docs/emergency.md.",
  ],
  F69: [
    "Git does not contain the Helm values that are running, or the program cannot commit or push to Git.",
    "Merge the branch, or correct the file that the message names. Then run the stage again.",
  ],
  F70: [
    "The Raft cluster has no leader, or the leadership does not pass to the intended server.",
    "Unseal all voters, and follow the message. It says whether a server needs a restart, or [cannot become active](troubleshooting.md#a-server-cannot-become-active).",
  ],
  F71: [
    "A mount that worked before fails on a server, or with the image that was tested, because its plugin is missing there or cannot run.",
    "Give every server the plugin, or do without the mount: [troubleshooting.md](troubleshooting.md#a-mount-does-not-work).",
  ],
  F72: [
    "A step or command cannot run, because an earlier step or stage that it depends on is not done, or its record in the journal is missing.",
    "Run the `status` command, and then the stage that it names. If Pulumi believes that the earlier step is done, run `pulumi destroy` first. That command removes the steps from Pulumi's state and leaves OpenBao as it is.",
  ],
  F73: [
    "An OpenBao server does not answer.",
    "Check the pod and its log, and run the stage again: docs/troubleshooting.md#the-server-gives-no-answer.",
  ],
  F74: [
    "The inventory, which an earlier step stored in the cluster, is gone. The program has nothing to compare OpenBao's content with.",
    "Check `context` and `namespace`, and find out who deleted the inventory. Before the cutover, run `pulumi destroy`, which leaves OpenBao as it is, and then stage backup, which takes a new inventory.",
  ],
  F75: [
    "The store has so many entries that the outage of the cutover will be long.",
    "Choose a quiet hour, and announce the outage that the check estimates. To shorten it, see docs/performance.md#how-to-make-it-shorter.",
  ],
  F76: [
    "An OpenBao namespace is locked or has a seal of its own, so the program cannot read or migrate its content.",
    "Unlock or unseal the namespace until stage verify is done. On file storage or PebbleDB, a namespace with its own seal cannot be migrated: copy its content elsewhere and delete it first.",
  ],
  F77: [
    "The temporary server that tests a copy of the store cannot use the real server's seal, or lacks a container that it needs. The real server is not affected.",
    "Read the server's error in the message. Make sure that the temporary pod has the seal's plugin and can reach the seal's key. `trial.containers` selects the containers of that pod.",
  ],
  F78: [
    "The name of an entry cannot be a file name, so it cannot be copied from PebbleDB to Raft, or by a rollback that keeps all writes.",
    "Store such entries under other names, delete the old ones, and run the same command again: docs/troubleshooting.md#a-name-cannot-be-a-file-name.",
  ],
  F79: [
    "Stage land has made the migration permanent, so a rollback is no longer possible.",
    "Set `rollback` to false and repair the Raft cluster: docs/emergency.md.",
  ],
  F80: [
    "This rollback mode does not fit the migration method or the storage that the migration started from.",
    "Choose a rollback mode that your migration method supports: docs/data-paths.md#rolling-back.",
  ],
  F81: [
    "This rollback mode returns to the old store, so everything that clients have written since the cutover is lost.",
    "To keep those writes, choose another rollback mode: docs/rollback.md#with-every-write.",
  ],
  F82: [
    "The image of the migration's Jobs lacks a tool that their scripts need.",
    "Set `jobImage` to an image that has the tool, such as quay.io/openbao/openbao in the server's version.",
  ],
  F83: [
    "The backup copy of the old store is incomplete, damaged or gone. The server was not changed.",
    "Run the stage again. If it fails in the same way, check the server's disk, and take a VolumeSnapshot as your backup: docs/backups.md.",
  ],
  F84: [
    "During a rollback, `bao operator migrate` failed to copy the entries from Raft to the old storage.",
    "Fix the cause, which the message or the Job's log in Pulumi's output shows, and run the rollback again: docs/rollback.md#if-a-rollback-is-interrupted.",
  ],
  F85: [
    "The snapshot file is not on this machine, or is not the file that this migration has been using.",
    "Put the original snapshot file at the path that `snapshot.file` names, and run the stage again.",
  ],
  F86: [
    "A server rejected the request to take or to restore a snapshot.",
    "Read that server's log. Check that the token may take snapshots and that the node has space for twice the size of the snapshot. Then run the stage again.",
  ],
  F87: [
    "A file that the program has to create on this machine already exists, and this migration did not write it. The program does not overwrite it.",
    "Move the file away, or set another path in the config. Then run the stage again.",
  ],
  F88: [
    "The optional cleanup cannot delete the old store. The volume is not writable, or does not contain what the migration left there.",
    "Check that the config names the right volume, and check the volume's disk and the owner of its folders. Raft's files were not changed.",
  ],
  F89: [
    "No tested backup exists outside the server's own volume. If that volume is lost, all data is lost with it.",
    "Save a backup file or a verified snapshot somewhere else: docs/backups.md.",
  ],
  F90: [
    "The name of an entry in the file storage contains a line break, so the program cannot verify its copy.",
    "Store such entries under other names, delete the old ones, and run the stage again.",
  ],
  F91: [
    "The StatefulSet's update strategy is not OnDelete, so Kubernetes would restart the servers as soon as the Helm values change.",
    "Set `server.updateStrategyType` to OnDelete, which is the chart's default, apply that change, and run the stage again.",
  ],
  F92: [
    "The seal in `harden.seal` cannot be added. It contains a credential, it does not fit the server's config or version, or the servers already use auto-unseal. Or the pods require the old key in a way that stage harden cannot remove.",
    "Correct or remove `harden.seal`, or change your Helm values, as the message describes: docs/seals.md.",
  ],
  F93: [
    "The data volume has a marker file from another migration, or from before the journal was lost.",
    "If you rolled back an earlier migration, finish that rollback, which removes the file: docs/data-paths.md#rolling-back. If only the journal was lost, follow the message.",
  ],
  F94: [
    "A Job that is meant to fill the new store (`reseed.jobs`) does not exist, cannot run yet, or has failed.",
    "Apply the Job's manifest again, or fix the error in its log. Make sure that the server is unsealed, and run the stage again.",
  ],
  F95: [
    "An ExternalSecret that `externalSecrets` lists does not exist, or does not become Ready after the migration.",
    "Correct `externalSecrets`, or find out with `kubectl describe externalsecret` why it cannot read from OpenBao.",
  ],
  F96: [
    "The record of the Helm values from before the migration is missing, so a rollback does not know which values to restore.",
    "Follow the message, or roll back manually: docs/rollback.md#by-hand.",
  ],
  F97: [
    "The server reports a different cluster id than before the migration, so it is running on another store.",
    "Keep clients from writing to the server, and check what its data volume contains. Do not delete anything.",
  ],
  F98: [
    "The namespace, Helm release or StatefulSet that the config names does not exist in this cluster.",
    "Check `context`, `namespace`, `release` and `delivery` in the config.",
  ],
  F99: [
    "The temporary server from which the final snapshot is taken runs all secrets engines. It could rotate a password or revoke a lease in a real database or cloud.",
    "Block the egress of that pod with a NetworkPolicy, or choose a time at which no static role is due for rotation.",
  ],
  F100: [
    "The unseal key, or enough of its key shares, is kept in a Secret next to the store. Anyone who can read that Secret can unseal the store.",
    "After the migration, switch to auto-unseal or to key shares for key holders: docs/seals.md.",
  ],
  F101: [
    "OpenBao's listener does not use TLS, so tokens and secrets travel unencrypted between the clients and the servers.",
    "After stage land, give the listener `tls_cert_file` and `tls_key_file`.",
  ],
  F102: [
    "Upgrading the Helm release changes more than OpenBao's storage. For example, a post-renderer is missing or overrides the values for Raft, or a parent chart generates a new password at each upgrade. Or applying the chart undoes an edit that was made in the cluster.",
    "Make sure that an upgrade with unchanged values changes no object, before you run stage cutover. Put an edit into the Helm values, or give it up with `discardEdits`.",
  ],
  F103: [
    "Secrets engines have leases that may belong to the root token. Revoking the root token would revoke them too.",
    "Wait until those leases have expired, or set `harden.rootLeases`: docs/config.md#harden.",
  ],
  F104: [
    "The network policy `openbao-raft` is the only policy that selects the servers, so it blocks all clients.",
    "Delete that policy, also from Git, or add a policy of your own that allows the clients.",
  ],
  F105: [
    "The Helm values for Raft add Services or change routes, which changes how clients reach OpenBao, or opens a new way in from outside.",
    "Change the Helm value or grant the permission that the message names, before you run stage cutover.",
  ],
  F106: [
    "The server's config cannot be converted to a config for Raft.",
    "Correct the part of `server.standalone.config` that the message names, and apply the Helm values.",
  ],
  F107: [
    "A Helm parameter of the Argo CD Application sets a value that the migration changes. Parameters override all values.",
    "Move that setting from `helm.parameters` to the Application's values.",
  ],
  F108: [
    "The cutover cannot start from the Application's current revision, because the server's objects are not Synced with it, or because it already selects Raft.",
    "Review the Application's diff, and sync it before stage cutover. Revert a commit that selects Raft, or override it for this cluster if a migrated cluster reads it, too.",
  ],
  F109: [
    "A sync window of the Argo CD AppProject can block the syncs with which this program applies the Helm values.",
    "Set `manualSync: true` on that window until stage land has ended.",
  ],
  F110: [
    "The HelmRelease is in the template of a ResourceSet, which stage land cannot edit, and can check only by running it.",
    "Remove the config key `git`, and enable the ResourceSet before the migration.",
  ],
  F111: [
    "The command `restart` cannot safely roll out the applied Helm values. They have an older image, another seal or storage, or the update strategy RollingUpdate, or they changed while it ran.",
    "Do not restart a pod yourself. Correct the values as the message says, apply them, and run the command again.",
  ],
  F112: [
    "From OpenBao 2.5 on, a standby answers reads itself and lags behind the leader, so a client can miss its own latest write.",
    "Add `disable_standby_reads = true` to the server config, and keep that config in one file: docs/concepts.md#reads-on-standbys.",
  ],
  F113: [
    "While the leader changes, a standby redirects clients to an address that the server's certificate does not cover, so their requests fail.",
    "Let the servers advertise a name that the certificate covers: docs/concepts.md#a-change-of-leader.",
  ],
  F114: [
    "OpenBao does not accept the server config that the chart renders for Raft, so the server would not start after the cutover.",
    "Correct the setting that OpenBao's message names: docs/troubleshooting.md#openbao-does-not-accept-the-config.",
  ],
  F115: [
    "A claim of the first server is larger than the StatefulSet's claim template, from which the followers get their volumes.",
    "Enlarge the template, too: docs/troubleshooting.md#the-first-claim-is-larger-than-the-template.",
  ],
  F116: [
    "OpenBao was installed with HashiCorp's Vault chart, whose pods have other paths and variables.",
    "Switch to the official chart first: docs/troubleshooting.md#openbao-runs-on-hashicorps-chart.",
  ],
  F117: [
    "The server's next pod could not start. No node takes it, or an image, Secret, ConfigMap or claim that the running pod once had is gone.",
    "Do not restart the server. Restore what the message names: docs/next-pod.md.",
  ],
  F118: [
    "On Raft, a failed request can leave a transit key, or the salt of a KV v2 mount, only in the leader's memory. After the next change of leader, the ciphertexts or secrets are lost.",
    "Do not restart the leader. Follow the message, which names the mounts: docs/raft-differences.md.",
  ],
  F119: [
    "A storage entry would not open on Raft. It is damaged, or its name has an extra slash, which file storage ignores and the copy to Raft drops.",
    "Store the entry under a name without that slash, or accept its loss: docs/troubleshooting.md#an-entry-does-not-open.",
  ],
  F120: [
    "The issuer of identity tokens is not the one that the old server had, because no copy between the old store and Raft can keep that setting.",
    "Continue the run, or write the issuer with the command that `status` shows: docs/concepts.md#the-issuer-of-identity-tokens.",
  ],
  F121: [
    "Another cluster reads a file to which the program would commit, so the merge would change that cluster too.",
    "Name a file that only this cluster reads, or give your consent: docs/delivery.md#a-file-that-several-clusters-read.",
  ],
  F122: [
    "The newest write-ahead log of the PebbleDB store is missing or has shrunk. A server would open the store without its last writes.",
    "Delete nothing from the volume, and follow docs/troubleshooting.md#the-log-of-pebbledb-is-cut-short.",
  ],
  F123: [
    "The command `bao operator migrate` of this OpenBao cannot write file storage, through which a PebbleDB store is copied and verified.",
    "Leave the server as it is, and wait for a release of this program that supports its version.",
  ],
  H1: [
    "The key Secret contains different keys than the restored snapshot needs, because new keys were stored before the restore. The server stays sealed after every restart.",
    "Restore the old key from its copy `NAME-kept-...`.",
  ],
  H2: [
    "The server is not running, unsealed, on the storage type that the step needs. For example, `raft snapshot save` cannot work on file storage or PebbleDB, so a nightly Job that calls it has saved nothing.",
    "Start and unseal the server, and set `carry` to a migration method that fits its storage: docs/data-paths.md.",
  ],
  H3: [
    "A snapshot is restored without `-force` on a new cluster, which has different keys.",
    "Use `carry: restore`, which force-restores the snapshot on a single empty node.",
  ],
  H4: [
    "Only port 8201 is allowed between the servers, but a follower joins through port 8200.",
    "Allow both ports. Stage network does that.",
  ],
  H5: [
    "The Helm values switch to Raft and to three replicas at the same time. Two pods then start on empty volumes next to the pod that has the data.",
    "Apply only the values that the run shows, which begin with one replica.",
  ],
  H6: [
    "The copy of the keys in Git differs from the key Secret in the cluster, or cannot be read or updated.",
    "Find out which keys unseal the store, and put those keys in both places.",
  ],
  I1: [
    "Another tool also applies the Helm release, and switches it back and forth between the old store and Raft.",
    "Let only one tool apply the chart, and leave that tool paused until stage land. If it has already applied the old values, the `status` command says how to recover.",
  ],
  I2: [
    "A server starts on an empty store. If something initialises that store automatically, the new keys overwrite those of the real store.",
    "Do not initialise the server. Suspend any Job that would, and run the stage again.",
  ],
  I3: [
    "Requests to initialise or unseal go through the Service that selects all servers, and reach the wrong pod.",
    "Let an unsealer [address each pod](unsealers.md), and an initialiser only the first one.",
  ],
  I4: [
    "The pod does not run on the storage that the Helm values should select. With the update strategy OnDelete, a pod keeps its old config after the values have changed.",
    "During the cutover, run the stage again, which replaces the pod. Otherwise do not restart the pod before the `status` command tells you to, because a new pod may not open the store.",
  ],
  I5: [
    "With the pod management policy OrderedReady, Kubernetes does not create the next follower while a server is sealed, or fails its readiness probe as a standby.",
    "Unseal the followers one after the other, when the run asks you to. The path of an HTTP readiness probe needs `standbyok=true`.",
  ],
  I6: [
    "`podManagementPolicy` cannot be changed in an existing StatefulSet, and the chart's default for it has changed.",
    "Set `server.podManagementPolicy` to the value that the StatefulSet has.",
  ],
  I7: [
    "Sealed pods receive requests and answer with HTTP 503, because a Service includes pods that are not ready, or because the readiness probe accepts a sealed server.",
    "Unseal those pods with the `unseal` command. The `status` command says which Helm values keep clients away from sealed servers.",
  ],
  I8: [
    "Sealed pods fail a probe. Flux waits for them in vain, and then uninstalls and reinstalls the release.",
    "Make the liveness probe pass on a sealed server, and leave the HelmRelease suspended until stage land.",
  ],
  I9: [
    "A mutating webhook keeps OpenBao's service registration from updating the pod's labels, so the active Service has no endpoint.",
    "Make the webhook act only when a pod is created.",
  ],
  I10: [
    "With service registration, the server does not start while it cannot reach the Kubernetes API server.",
    "Allow the servers' pods to reach the API server. A network policy must name the port on which the API server listens, often 6443, and not the port 443 of its Service.",
  ],
  I11: [
    "OpenBao cannot start on the migrated store. For example, version 2.5.0 cannot unseal a store that was migrated to Raft.",
    "Upgrade to 2.5.1 or newer first. If the trial migration failed, the message contains the server's own error.",
  ],
  I12: [
    "OpenBao 2.7 no longer supports file storage, and chart 0.30 selects PebbleDB by default. After an automatic update, no server can read the old store.",
    "Until stage land, pin the chart to an exact version before 0.30, or set `server.image.tag` and a whole `server.standalone.config`, which replaces the chart's default.",
  ],
  I13: [
    "An entry that is larger than Raft's `max_entry_size` makes the copy fail.",
    "Run stage cutover again, which measures the entries, or delete that entry. If the server has already stopped, roll back first.",
  ],
  I14: [
    "`bao operator migrate` was killed and left its lock in the file storage. The lock keeps the old server from starting, and the command cannot continue in a Raft store that already has data.",
    "If the message reports the lock, remove it with `bao operator migrate -reset -config FILE`, where FILE is the config file of the killed command. Then run the stage again, which copies the data from the start.",
  ],
  I15: [
    "A Raft node's `cluster_addr` or node id is missing or differs from what the pod will have, or something else in the pod uses port 8201.",
    "Remove your own `cluster_addr`, and let the chart set it. Move other listeners and sidecars to another port.",
  ],
  I17: [
    "A copy of the store is written outside the mounted volume, and disappears with the pod.",
    "Keep the store at the root of the chart's data volume. The preview prints the steps to move it there.",
  ],
  I18: [
    "The store is not at the root of the data volume, or is incomplete there.",
    "Check the content of the volume, and the `path` in the server's `storage` block.",
  ],
  I19: [
    "A snapshot is force-restored into three running nodes, and the active node is left out.",
    "Restore the snapshot on one node and then add the others, as `carry: restore` does.",
  ],
  I20: [
    "After a restore, the other pods cannot be unsealed, or apply outdated policies.",
    "Restart those pods, and unseal them with the key that belongs to the snapshot.",
  ],
  I21: [
    "In OpenBao 2.6.1, the restore command exits with an error even though the restore worked.",
    "Check the result with `bao status`, as the program does.",
  ],
  I23: [
    "A snapshot that is taken through a standby server is empty or damaged, or never finishes.",
    "Take the snapshot from the active server.",
  ],
  I24: [
    "A snapshot agent exits with status 0 even though it uploaded nothing, or hangs and blocks its next runs.",
    "Check the file that the agent created, and give its CronJob a deadline.",
  ],
  I25: [
    "Velero only backs up volumes that a running pod mounts. A backup can be PartiallyFailed, or lack OpenBao's volume or the key Secret.",
    "Create a new backup while the server is running, and check its lists of volumes and resources.",
  ],
  I27: [
    "With self-initialisation and `retry_join`, each pod forms a cluster of its own.",
    "Remove any init script before the migration. The program leaves `initialize` blocks out of the Raft config that it writes.",
  ],
  I28: [
    "The servers do not form one cluster with one leader and the expected voters. For example, they report two different cluster ids.",
    "Stop any pod whose cluster id differs from the first server's, and find out what initialised it. Do not delete a volume that clients have written to.",
  ],
  I29: [
    "A script that joins after a fixed delay runs into a leader election. Its retry then fails, because a server cannot be initialised twice.",
    "Use `retry_join` in the server config instead of a script.",
  ],
  I30: [
    "Before OpenBao 2.6.0, joining through a load-balanced address fails.",
    "List each pod's address in `retry_join`.",
  ],
  I31: [
    "A follower joins but stays sealed, because the leader cannot reach the follower's `cluster_addr`. Or the leader's listener does not accept the follower.",
    "Allow port 8201, and make sure that the pod's own DNS name resolves. The listener must admit the pods' addresses.",
  ],
  I32: [
    "A node that has old Raft data never tries to join again, and the voters cannot reach it if its address has changed.",
    "Move the old Raft files off that follower's volume.",
  ],
  I33: [
    "A follower's volume contains Raft data from an earlier attempt, because scaling down does not delete volumes.",
    "If you do not need the data, delete that follower's PersistentVolumeClaim. Do not delete any claim while the cluster has no leader.",
  ],
  I34: [
    "A full audit volume blocks every request.",
    "Move old logs off the volume, or raise `spec.resources.requests.storage` in each server's audit claim: docs/troubleshooting.md#the-data-volume-is-too-small.",
  ],
  I35: [
    "The release has a different number of replicas than the step expects. For example, the chart renders three replicas if `replicas` is a string.",
    "Write `server.ha.replicas` as a number, and do not let anything else scale the StatefulSet.",
  ],
  I36: [
    "The PodDisruptionBudget allows no disruption, or too many. With one replica, the chart's budget allows none, so the node cannot be drained.",
    "For one replica, set `server.ha.disruptionBudget.enabled: false`. With more replicas, let the budget allow one disruption.",
  ],
  I37: [
    "The servers are not covered by exactly one PodDisruptionBudget. For example, the chart's budget and one of your own select the same pods.",
    "Keep exactly one budget for the servers.",
  ],
  I38: [
    "Suspending a Flux Kustomization does not suspend the HelmRelease that it applies.",
    "Let the program suspend both. Set `delivery` to the tool that actually applies the chart.",
  ],
  I39: [
    "After the release was resumed, the objects in the cluster differ from the result of the migration.",
    "Correct the object or the file that the message names, and run stage land again.",
  ],
  I40: [
    "Changing a ConfigMap does not restart any pod, so the server may be running an older config than the release has.",
    "Compare the running pod with the StatefulSet's template, and revert any change that you do not want. The cutover replaces the pod, which activates the others.",
  ],
  I41: [
    "A second Job, an autoscaler or an eviction competes for a ReadWriteOnce volume.",
    "Let running Jobs finish, and turn off the StatefulSet's autoscalers until stage verify is done.",
  ],
  I42: [
    "No Kubernetes node can take a server's pod. When a server is stopped, another pod may also take the capacity that it frees.",
    "Add or uncordon a node, or correct the taints, the nodeSelector or the affinity.",
  ],
  I43: [
    "In older versions of OpenBao, rotating the root key of a Shamir seal made all key shares useless.",
    "You do not have to do anything. The supported versions contain the fix.",
  ],
  I44: [
    "In newer versions of OpenBao, the rekey and generate-root endpoints are disabled by default or require a token. Without the root token, you could lock yourself out.",
    "Make sure that you can still create a new root token: docs/seals.md#the-root-token.",
  ],
  I45: [
    "A seal migration has not reached all servers. If the servers restart in the wrong order during it, the cluster loses its quorum.",
    "Do not restart any server yourself. Make sure that the servers can reach the new seal's key, and run the stage again.",
  ],
  I48: [
    "Some secrets exist only in OpenBao, and none of the Jobs in `reseed.jobs` creates them again.",
    "Use `carry: migrate`, or list their paths in `reseed.jobs` or `reseed.discard`.",
  ],
  I49: [
    "A file in Git or a controller writes outdated keys into a Secret in the cluster.",
    "Update or remove the keys at their source, or stop applying that file.",
  ],
  I50: [
    "A node's Raft database cannot be read after a restart.",
    "While the other nodes are available, delete that node's pod and its data PersistentVolumeClaim. The node then joins again.",
  ],
  I51: [
    "A second config file defines another storage, and overrides the chart's own server config.",
    "Remove the `storage` block from that file.",
  ],
  I52: [
    "Plugins, certificates or log folders exist only on the first server's volume or in its running pod, so a new pod lacks them.",
    "Provide them through the image, a Secret or an init container.",
  ],
  I53: [
    "The certificate is valid only for the first server's name, so no other server can join.",
    "Issue the certificate for `*.RELEASE-internal` as well.",
  ],
  I54: [
    "On Raft, the chart's ServiceMonitor scrapes only the active server, so no alert fires for a sealed one.",
    "Add a monitor that selects every server: docs/day-after.md#monitoring.",
  ],
  I55: [
    "Kubernetes auth may have the token of the server's own pod as its token_reviewer_jwt. Every login then fails once that pod is replaced.",
    "Write the mount's config again without the token: docs/raft-differences.md#kubernetes-auth.",
  ],
};
