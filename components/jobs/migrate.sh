# shellcheck shell=sh
# Functions for the scripts that run `bao operator migrate`. They run migrate on the view of the
# old store (view.sh), and classify its failures. They write only into the work folder.
#
# Marker files in $KEEP: it reads raft-tls and raft-tls.sum (trial.sh), and writes none.

# shellcheck source=view.sh
. /job/view.sh

# Prints the SHA-256 and path of each mount table of the file storage in folder $1, sorted. File storage keeps
# each table of each namespace in a single entry. A folder such as namespaces/UUID.bak is the user's.
hash_mount_tables() {
  # shellcheck disable=SC2231 # UUID_GLOB is meant as a pattern.
  (cd "$1" && for folder in core namespaces/$UUID_GLOB/core; do
    for name in mounts auth local-mounts local-auth; do
      [ ! -f "$folder/_$name" ] || sha256sum "$folder/_$name"
    done
  done) | sort
}

# Prints the SHA-256 and path of each entry of Raft's mount tables in folder $1, sorted. On Raft and on PebbleDB, a mount
# table is a folder with one entry for each mount.
hash_raft_mount_tables() {
  (cd "$1" && for folder in core namespaces/*/core; do
    for name in mounts auth local-mounts local-auth; do
      [ ! -d "$folder/$name" ] || find "$folder/$name" -type f -exec sha256sum '{}' +
    done
  done) | sort
}

# Removes the mount tables of both formats from the entries in folder $1, and copies those in folder $2 there.
exchange_mount_tables() {
  for folder in "$1"/core "$1"/namespaces/*/core; do
    for name in mounts auth local-mounts local-auth; do rm -rf "${folder:?}/$name" "$folder/_$name"; done
  done
  cp -R "$2/." "$1/"
}

# Replaces the links to the mount tables in $VIEW, the folder that `bao operator migrate` reads, with links to
# the tables in folder $1.
replace_tables() {
  # shellcheck disable=SC2231
  for path in "$VIEW"/core "$VIEW"/namespaces/$UUID_GLOB/core; do
    for name in mounts auth local-mounts local-auth; do
      [ ! -e "$path/_$name" ] || omit_from_view "${path#"$VIEW"/}/_$name"
    done
  done
  for path in "$1"/core/* "$1"/namespaces/*/core/*; do
    [ -d "$path" ] || continue
    table=${path#"$1"/}
    expand_link "${table%/*}"
    ln -s "$path" "$VIEW/$table"
  done
}

# Prints the SHA-256 of the TLS keyring for Raft that the trial migration saved, and the SHA-256 of
# core/_keyring in folder $1, whose key encrypts it.
tls_sums() {
  { sha256sum < "$KEEP/raft-tls" && sha256sum < "$1/core/_keyring"; } 2> /dev/null
}

# The number of leases that list_tls_witnesses prints at most. carry.sh hashes them during the outage.
MOST_LEASE_WITNESSES=200

# Prints the SHA-256 and path of the witnesses in folder $1. A witness is an entry that is encrypted with the
# same key as the saved TLS keyring, and that a server must decrypt in order to start: the cluster's id, a
# mount table, or the lease of a login. The first 16 characters of an entry's file contain its key's term.
list_tls_witnesses() (
  cd "$1" && term=$(cut -c1-16 "$KEEP/raft-tls") && [ "${#term}" -eq 16 ] || exit
  {
    grep -lF "$term" core/cluster/local/_info core/_mounts core/_auth core/_local-mounts core/_local-auth || true
    find sys/expire/id/auth -type f -name '_*' ! -name '*.temp' -exec grep -lF "$term" '{}' + | tail -n "$MOST_LEASE_WITNESSES"
  } | tr '\n' '\0' | xargs -0 -r sha256sum
)

# Succeeds if the saved TLS keyring is intact, and the file storage in folder $1 has the key that decrypts it.
# A server cannot be unsealed with any other TLS keyring. The store has the key if core/_keyring or one of the
# witnesses is unchanged since the trial. The term alone would not do: a store that was restored from an older
# backup and rotated again has another key with the same term.
can_decrypt_tls() {
  now=$(tls_sums "$1") && [ -f "$KEEP/raft-tls.sum" ] || return 1
  [ "$(awk 'NR == 1' "$KEEP/raft-tls.sum")" = "${now%%  *}  -" ] || return 1
  [ "$(awk 'NR <= 2' "$KEEP/raft-tls.sum")" = "$now" ] ||
    (cd "$1" && awk 'NR > 2' "$KEEP/raft-tls.sum" | sha256sum -c - 2> /dev/null | grep -q ': OK$')
}

# BusyBox's date has only whole seconds.
now_ms() {
  awk '{ printf "%.0f", $1 * 1000 }' /proc/uptime 2> /dev/null || echo "$(date +%s)000"
}

# Before migrate writes to Raft, it waits one to two seconds for an election in which it is the only voter. OpenBao
# multiplies that timeout by performance_multiplier in 64-bit integers, where this number acts as 1/25. The value is
# not stored, so it affects no server (docs/adr/0015-no-election-in-the-outage.md).
ONE_25TH=25940733853654057

# Runs `bao operator migrate` with the config $1 and the log file $2, on $3 entries at a time. It succeeds only if migrate
# prints its success message, because migrate's exit status is 0 after a failure, too.
run_migrate() {
  config=$WORK/used-${1##*/}
  for multiplier in "$ONE_25TH" 1; do
    sed "s|\"/scratch/|\"$WORK/|; s|performance_multiplier = .*|performance_multiplier = \"$multiplier\"|" "$1" > "$config" 2> "$2" || return 1
    bao operator migrate -config="$config" -max-parallel="${3:-256}" > "$2.out" 2> "$2" || true
    ! grep -q '^Success! All of the keys have been migrated' "$2.out" || return 0
    # A 32-bit build refuses the number, before it has written anything.
    grep -qF "\"$ONE_25TH\"" "$2" || return 1
  done
  return 1
}

# Copies the entries of the store of type $1 in folder $2, which migrate may modify, into a new store of type $3 in folder $4.
# The log is $4.log. Files are written in the order of their names, because writing NAME overwrites the file of NAME.temp.
copy_store() {
  mkdir -p "$4" && {
    printf 'storage_source "%s" {\n  path = "%s"\n  node_id = "copy"\n}\n' "$1" "$2"
    printf 'storage_destination "%s" {\n  path = "%s"\n}\n' "$3" "$4"
  } > "$4.hcl" || return
  if [ "$3" = file ]; then run_migrate "$4.hcl" "$4.log" 1; else run_migrate "$4.hcl" "$4.log"; fi
}

# Prints migrate's log $1 without the records of copied entries. After a failure, migrate goes on logging the
# entries that it was copying, also between its error message and the line break that ends that message.
without_copied_entries() {
  sed -e 's/[0-9]\{4\}-[0-9-]*T[0-9:.Z+-]* \[INFO\] *copied key.*//' -e '/copied key/d' -e '/^$/d' "$1"
}

# Succeeds if migrate's log $1 does not show why migrate failed. If an entry fails while migrate is still
# listing others, as in any large store, migrate drops that entry's error and reports only "context canceled".
cause_is_hidden() {
  without_copied_entries "$1" | grep -q 'context canceled' && [ "$(classify_failure "$1")" = other ]
}

# Prints the cause of the failure in log file $1 as one of a few fixed phrases. The log itself is never
# printed, because it contains the paths of entries.
classify_failure() {
  # Check the free space first: the log is in the work folder, so it cannot record that this folder is full.
  if [ "$(free_kib "$WORK")" -lt 1024 ]; then
    echo 'no space left'
    return
  fi
  # The shell itself prints "Killed" when a process is killed, and that message is redirected to the log, too.
  for phrase in 'too large' 'no space left' killed 'permission denied' 'input/output error'; do
    if without_copied_entries "$1" | tail -n 3 | grep -qi "$phrase"; then
      echo "$phrase"
      return
    fi
  done
  echo other
}

# Succeeds if one of the file sizes on standard input is too large for Raft's max_entry_size. A file contains its value in base64, and Raft
# adds up to 33 KiB for the key. run/entrySize.ts plans the limit by the same rule.
has_oversized_entry() {
  limit=$(awk -F '"' '/max_entry_size/ { print $2 }' /job/forth.hcl)
  awk -v limit="$limit" '$1 * 3 / 4 + 33 * 1024 > limit + 0 { found = 1 } END { exit !found }'
}

# Prints the number of copied entries in the part of migrate's log that is on standard input.
count_copied() {
  grep -cF 'copied key' || true
}

# Waits for the process $1, which copies entries to Raft, and has its exit status. The program reads the lines "@total" and
# "@copied" from the pod's log, to show the progress. migrate's log stays open, so that each round reads only its new lines.
wait_with_progress() {
  (
    copied=0
    while sleep 3 > /dev/null 2>&1; do
      copied=$((copied + $(count_copied)))
      echo "@copied $copied"
    done < "$WORK/forth.log"
  ) &
  progress_pid=$!
  copy_status=0
  wait "$1" || copy_status=$?
  kill "$progress_pid" 2> /dev/null || true
  return "$copy_status"
}
