/** The help text of `npm run rehearse`. */
export const USAGE = `npm run rehearse -- [options]
  (with the installed package: npx openbao-raft-migration rehearse [options])
  A rehearsal installs a test OpenBao with generated content, called the source, and migrates it on a throw-away cluster.
  --like STACK    read the server of that Pulumi stack, make the source resemble it, and save the evidence that the
                  stack requires before it migrates; this sets most of the options below
  --check         only check that this machine has the tools and the OpenBao for these options, and start nothing
  --keys N        number of KV secrets in the source (default 1000, at most 200000)
  --seed S        the same seed generates the same content (default 1)
  --namespaces N  number of OpenBao namespaces besides the root; the second is nested in the first (default 2, at most 20)
  --openbao WHAT  the OpenBao to rehearse with: a static Linux binary "bao", or a version (default 2.4.0) that is on PATH
                  or, with --context, has an official image; for any other 2.7.x, it compiles a test build
  --history H     new (default), or upgraded: an older OpenBao creates the store; then the version of --openbao takes over
                  and enables one more mount and auth method, in the root namespace and in a child namespace
  --made-by WHAT  the older OpenBao for --history upgraded, given in the same way as --openbao (default 2.4.0)
  --chart PATH    the official chart, as a folder or .tgz (default: a small chart that renders the same objects)
  --values FILE   your own Helm values, which override those of the source
  --objects FILE  YAML file with the objects that your Helm values refer to, such as Secrets, for the source's namespace
  --context NAME  use this context of your own kubeconfig (default: a kind cluster that the rehearsal creates and
                  removes; as root on Linux without Docker and kind, a cluster that the rehearsal builds itself)
  --backend URL   keep stack dev in this Pulumi backend, where production reads its evidence (file:///FOLDER, s3://...)
  --carry PATH    the migration method: migrate (default), restore, restore-file (from an existing snapshot file), reseed or
                  none; all except migrate start from a source on Raft
  --storage S     the source's storage: file (default) or pebbledb, which makes 2.7.4 the default of --openbao; with --carry
                  reseed, raft (default) or file
  --mode M        with --carry none: the chart's mode of the one Raft node, ha (default; with the chart's default config,
                  unless the seal or TLS needs another) or standalone
  --lost          with --carry restore-file: delete the source's data before the migration begins
  --random-ids    the source on Raft has a generated node id, as by the chart's default, instead of a named one
  --seal SEAL     how the source is unsealed: shamir:5/3 (5 key shares in its Secret, 3 are needed; default shamir:1/1),
                  people:5/3 (no Secret has the shares: simulated key holders enter them), file:5/3 (only the
                  file of the config key keyFile has them), static or transit
  --hook H        the source's postStart unseal hook: once (default); retry, which delays each follower by two minutes;
                  or none
  --token T       the program's OpenBao token: policy (default), created by the commands in docs/openbao-policy.hcl; or
                  root (default with --harden shares:...)
  --replicas N    Raft nodes at the end: 3 (default), or 1, for which a new throw-away cluster has one node, too
  --delivery WHO  who applies the chart: flux (default); helm, for a plain Helm release; argocd, for Argo CD, which is
                  the real one if micromamba is on PATH; or external, for another tool that applies the Helm values
                  when the program asks for it
  --release NAME  with --delivery helm: the name of the Helm release (default openbao); "bao" has the StatefulSet bao-openbao
  --probe P       the readiness probe: exec, as in the chart (default with --carry migrate or none); or http, which
                  reports a sealed server as ready (default otherwise)
  --failures F    what happens to one server after stage land, while a client uses each Service: all, none, or a list of
                  sealed-follower, drained-node, killed-leader, frozen-leader and lost-node, separated by commas (default
                  sealed-follower,killed-leader); a node is drained or lost only on the cluster that the rehearsal builds
  --tls           the source's listener has TLS; its clients and the stack trust its CA
  --round-trip MS  add this round trip time (0 to 1000) between the program and the API server, but not for the client;
                  only on the cluster that the rehearsal builds
  --until S       end after stage S (cutover, replicas, verify or land), and save time by running several stages in one
                  plain pulumi up (default: one stage command with its preview for each stage, up to land); with --way
                  keep-writes or --carry none, S can be rollback: end with the source server, and do not migrate again
  --kill          kill the run once in each stage and start it again
  --rollback S    migrate up to stage S (before land), roll back, and migrate again to the end; or, with --harden,
                  S is harden: begin that stage, roll it back before its point of no return, and run it again;
                  with --carry none, the rollback must keep every write, and bring back the node's former values
  --way W         with --rollback: the rollback mode, keep-writes or one-node; both keep every write. --kill then kills
                  the run in each step of the rollback, and nowhere else
  --failed-cutover  first run a cutover with --undo-on-failure, make it fail while the server is down, and check the
                  rollback; then migrate again to the end
  --harden WHAT   after stage land, run stage harden to change the seal to static, transit, or key shares for key
                  holders, such as shares:5/3
  --cleanup       after stage land, remove the old store, and check that it is gone
  --flux          install the source from Git with the real Flux controllers (builds them once: 30 minutes on two cores)
  --elsewhere     the HelmRelease is in namespace flux-system, with another name, targetNamespace and releaseName
  --around        the HelmRelease installs a wrapper chart that has OpenBao's chart as a dependency
  --sops          with --carry reseed: keep the new keys in Git, encrypted by SOPS (builds sops once: 10 minutes)
  --keep          keep the kind cluster at the end (default: remove it; after a failure, ask first)
  --down          at the end, remove the cluster that the rehearsal built itself (default: leave it running)
Exit code: 0 passed, 1 failed, 130 interrupted`;

/** Follows an invalid option. The whole help would push the error off the screen. */
export const HELP_HINT = "Nothing was started. To list all options, add --help.";
