#!/bin/sh
# Tries the move on a copy of the file storage: carries it to Raft in the work folder, and lets a server open it twice.
# Before: /openbao/data is the file storage. The real server may run.
# After:  it is untouched. .openbao-raft-migration/tables holds the mount tables as the second start has left them,
#         still encrypted, where a namespace has tables of its own. Beside it, raft-tls is the TLS keyring that the server has
#         made for Raft, encrypted too.
# The caller opens the server each time that the log says "@start N", and ends that start by sealing it after "@open N".
# With TRIAL_ON=file nothing is carried: the server opens the copy once, as file storage.
# It changes nothing outside: the server listens on loopback; the leases of secrets engines, which it would revoke at real
# databases, are left out, and so are the audit devices and the data of all mounts but those that /job/quiet names.
# The log has no entry's name.
set -eu
. /job/prelude.sh
# The same volume, which nobody can write to here.
COPY=/openbao/source/.openbao-raft-migration/trial

before_finish() { rm -rf "$KEEP/trial"; }

require_tools 29 awk basename cat cmp cp cut date df find grep kill ln mkdir mv readlink rm sed sha256sum sleep sort sync tail tr wc
. /job/migrate.sh
. /job/serve.sh

# --- a copy of this moment ---
# The server never writes into a file of its storage: it puts a new one in its place. So a link to each is a copy.
copy() { # option of cp
  rm -rf "$KEEP/trial"
  mkdir -p "$KEEP/trial"
  for path in "$DATA"/*/; do
    case $(basename "$path") in lost+found | raft) ;; *) cp "$1" "${path%/}" "$KEEP/trial/" 2> /dev/null || true ;; esac
  done
}
copy -al
# Not every volume has links.
[ -f "$COPY/core/_keyring" ] || copy -a
[ -f "$COPY/core/_keyring" ] || finish 22 '{"problem":"no-keyring"}'
# What was being written at this moment has another name by now. An entry whose own name ends so is still there.
find "$KEEP/trial" -type f -name '_*.temp' | while IFS= read -r path; do
  cmp -s "$path" "$DATA/${path#"$KEEP/trial"/}" || rm -f "$path"
done

# --- carry it over ---
mkdir -p "$WORK/raft" "$WORK/back"
quiet_view "$COPY"
started=$(date +%s)
if [ "${TRIAL_ON:-}" = file ]; then
  cp -RL "$VIEW" "$WORK/file" 2> "$WORK/forth.log" || finish 30 "{\"problem\":\"copy-failed\",\"why\":\"$(why "$WORK/forth.log")\"}"
else
  migrate /job/forth.hcl "$WORK/forth.log" ||
    finish 30 "{\"problem\":\"migrate-failed\",\"why\":\"$(why "$WORK/forth.log")\"}"
fi
copied=$(grep -c 'copied key' "$WORK/forth.log" || true)
carried=$(date +%s)

# --- open it twice ---
serve 1
tell
[ "${TRIAL_ON:-}" != file ] || finish 0 '{}'
serve 2
tell
served=$(date +%s)

# --- keep the mount tables, where a namespace has some of its own ---
kept=0
rm -rf "$KEEP/tables" "$KEEP/tables.partial" "$KEEP/tables.replaced" "$KEEP/raft-tls" "$KEEP/raft-tls.sum"
tables "$COPY" > "$WORK/tables"
if grep -q '  namespaces/' "$WORK/tables"; then
  migrate /job/back.hcl "$WORK/back.log" || finish 31 "{\"problem\":\"tables-not-read\",\"why\":\"$(why "$WORK/back.log")\"}"
  (cd "$WORK/back" && for folder in core namespaces/*/core; do
    for name in mounts auth local-mounts local-auth; do
      [ ! -d "$folder/$name" ] || { mkdir -p "$KEEP/tables.partial/$folder" && cp -R "$folder/$name" "$KEEP/tables.partial/$folder/"; }
    done
  done) || finish 24 '{"problem":"no-space"}'
  cp "$WORK/tables" "$KEEP/tables.replaced"
  mv "$KEEP/tables.partial" "$KEEP/tables"
  kept=$(cd "$KEEP/tables" && find . -type f | wc -l)
  sync
else
  # Only core/raft is wanted: migrate goes by the alphabet, and ends at the first folder that it cannot make.
  for name in logical sys; do : > "$WORK/back/$name"; done
  bao operator migrate -config=/job/back.hcl -start=core/raft/ -max-parallel=1 > /dev/null 2>&1 || true
fi

# --- keep Raft's TLS keyring, with the sums by which carry.sh tells whether it fits; the move needs neither ---
{ cp "$WORK/back/core/raft/_tls" "$KEEP/raft-tls" && tls_sums "$COPY" > "$KEEP/raft-tls.sum"; } 2> /dev/null || true
mounts=$(tables "$COPY" | sha256sum | cut -d' ' -f1)
finish 0 "{\"copied\":$copied,\"mounts\":\"$mounts\",\"carrySeconds\":$((carried - started)),\"serveSeconds\":$((served - carried)),\"tables\":$kept}"
