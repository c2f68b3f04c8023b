/** What `npm run rehearse -- --help` shows, and each refusal of an option. */
export const USAGE = `npm run rehearse -- [options]
  (of the installed package: npx openbao-raft-migration rehearse [options])
  --like STACK    reads the server of that stack, rehearses with a source like it, and leaves the evidence for its gate;
                  it sets most options below by itself
  --keys N        KV entries of the source (default 1000, at most 200000)
  --seed S        same seed, same content (default 1)
  --namespaces N  OpenBao namespaces of the source besides the root, the second in the first (default 2, at most 20)
  --openbao WHAT  the OpenBao to rehearse with: a static Linux binary "bao", or a version (default 2.4.0) that is on PATH
                  or, with --context, an official image
  --history H     new (default), or upgraded: an older OpenBao makes the store, then the one to rehearse with serves it and
                  enables one more mount and auth method, in the root namespace and in a child
  --made-by WHAT  that older one, as --openbao names it (default 2.4.0)
  --chart PATH    the official chart, as a folder or .tgz (default: a small one that renders the same objects)
  --values FILE   your own Helm values, laid over those of the rehearsal's source
  --objects FILE  objects of the source's namespace that these values name, such as Secrets, as YAML
  --context NAME  use this context of your own kubeconfig (default: a kind cluster that the rehearsal makes and
                  removes; as root on Linux without Docker and kind, one that it builds)
  --backend URL   keep stack dev in this Pulumi backend, where production reads its evidence (file:///FOLDER, s3://...)
  --carry PATH    migrate (default), restore, restore-file (a snapshot that lies at hand), reseed or none;
                  all but migrate start from a source on Raft
  --storage file  with --carry reseed: the source is on file storage
  --lost          with --carry restore-file: the source's store is gone when the move begins
  --random-ids    the source on Raft has the node ids of the chart's default (server.ha.raft.setNodeId: false)
  --seal SEAL     what opens the source: shamir:5/3 (5 key shares in its Secret, 3 are needed; default shamir:1/1),
                  people:5/3 (the shares are in no Secret: people type them when the run asks), static or transit
  --hook H        the source's unseal hook: once (default); retry, which keeps each follower waiting for two minutes; or none
  --token T       policy (default): the program's token is made by the commands in docs/openbao-policy.hcl; or root
                  (default with --harden shares:...)
  --replicas N    Raft nodes at the end: 3 (default), or 1, for which a new throw-away cluster has one node, too
  --delivery WHO  flux (default); helm: the source is a plain Helm release; or external: somebody applies the chart when asked
  --release NAME  with --delivery helm: Helm's name of the release (default openbao); "bao" has the StatefulSet bao-openbao
  --probe P       the readiness probe: http (default), by which a sealed server is ready; or exec, the chart's default
  --tls           the source's listener has TLS; its clients and the stack trust its CA
  --kill          kill the run once in each stage and start it again
  --rollback S    go to stage S (before land), take the move back, and move again to the end; or, with --harden,
                  harden: begin that stage, take it back before its point of no return, and do it again
  --way W         with --rollback: go back by keep-writes or one-node, and lose no write; --kill then kills the
                  run in each step of that way, and nowhere else
  --harden WHAT   after stage land, change by stage harden to static, transit, or key shares for people: shares:5/3
  --cleanup       after stage land, remove the old file storage, and look whether it is gone
  --flux          let Flux's own controllers bring it all from Git (builds them once: 30 minutes on two cores)
  --elsewhere     the HelmRelease is in namespace flux-system, with another name, targetNamespace and releaseName
  --around        the HelmRelease installs a chart of one's own, which has OpenBao's as a dependency
  --sops          with --carry reseed: keep the new keys in Git, encrypted by SOPS (builds sops once: 10 minutes)
  --keep          keep the kind cluster at the end (default: remove it; after a failure, ask first)
  --down          remove the built cluster at the end (default: leave it up)`;
