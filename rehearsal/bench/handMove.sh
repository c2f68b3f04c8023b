#!/bin/sh
# The benchmark's baseline: a migration by hand. It copies the old store to Raft in place, with the
# defaults of `bao operator migrate`, and does not verify the copy. It uses no marker file.
set -eu
storage=file folder=/openbao/data
[ ! -d "$folder/pebbledb" ] || storage=pebbledb folder=$folder/pebbledb
cat > /scratch/migrate.hcl <<HCL
storage_source "$storage" {
  path = "$folder"
}
storage_destination "raft" {
  path    = "/openbao/data"
  node_id = "openbao-0"
}
cluster_addr = "http://openbao-0.openbao-internal:8201"
HCL
started=$(date +%s)
bao operator migrate -config=/scratch/migrate.hcl > /scratch/out 2> /scratch/log || true
grep -q '^Success! All of the keys have been migrated' /scratch/out
copied=$(grep -c 'copied key' /scratch/log)
printf '{"copied":%s,"copySeconds":%s}' "$copied" "$(($(date +%s) - started))" > /dev/termination-log
