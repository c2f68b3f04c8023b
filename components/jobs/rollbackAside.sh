#!/bin/sh
# Puts Raft's files aside on one volume of the server; deletes nothing but what a carry that was cut short has left.
# Before: no server runs on the volume. /job/aside names the folder, /job/role is "first" (openbao-0) or "follower"; of the
#         first, /job/source says what step set-aside found: "file", "raft" or "unknown".
# After:  vault.db, raft/ and what the carry left lie in .openbao-raft-migration/rolled-back/<aside>. On the first
#         volume the file storage is at the root, whole, equal to the manifest of the carry, and free of migrate's lock.
#         With KEEP_WRITES it is the file storage of carryBack.sh instead, and the old one lies aside, too. Once that is begun,
#         each run ends it, with or without KEEP_WRITES.
# Prints no entry's name.
set -eu
. /job/prelude.sh

require_tools 29 basename cat cmp cut find id mkdir mv rm rmdir sha256sum sort stat sync xargs

ASIDE=$KEEP/rolled-back/$(cat /job/aside)
ROLE=$(cat /job/role)

# As carry.sh makes it.
manifest() { # folder, output
  (cd "$1" && entries . | while IFS= read -r name; do
    find "$name" -type f -name '_*' ! -path 'core/_migration' ! -path 'core/_lock' ! -path 'core/leader/*' -print0 2> /dev/null
  done | xargs -0 -r sha256sum 2> /dev/null) | sort > "$2"
}

require_access 25

moved=0
aside() { # path: by rename on the same volume, so a kill leaves it in one place or the other
  [ -e "$1" ] || return 0
  # A server that was started after a killed try has made files of the same names: the first ones hold the data.
  to=$ASIDE
  while [ -e "$to/$(basename "$1")" ]; do to=$to/later; done
  mkdir -p "$to"
  mv "$1" "$to/"
  moved=$((moved + 1))
}

# The folder core goes last: until then the old one keeps its fence, and no server starts on half of each store.
exchange() {
  mkdir -p "$ASIDE/file-storage"
  { read -r _ && while IFS= read -r name; do [ "$name" = core ] || exchange_folder "$name"; done; } < "$KEEP/returning"
  exchange_folder core
}

exchange_folder() { # name
  old=$ASIDE/file-storage/$1
  is_new=no
  while IFS= read -r folder; do [ "$folder" != "$1" ] || is_new=yes; done < "$KEEP/outgoing.folders"
  if [ "$is_new" = no ] || [ -d "$KEEP/outgoing/$1" ]; then
    [ -e "$old" ] || [ ! -e "$DATA/$1" ] || mv "$DATA/$1" "$old"
  fi
  if [ -d "$KEEP/outgoing/$1" ]; then
    # A server that was started on the empty place has made it again.
    aside "$DATA/$1"
    mv "$KEEP/outgoing/$1" "$DATA/$1"
  fi
  # Files of others that lie among the entries, such as an audit log, stay at their place.
  case $1 in auth | core | logical | namespaces | sys) return 0 ;; esac
  [ -d "$old" ] || return 0
  (cd "$old" && find . -type f ! -name '_*') | while IFS= read -r path; do
    mkdir -p "$DATA/$1/${path%/*}" && mv "$old/$path" "$DATA/$1/$path"
  done
}

digest=none
stray=
if [ "$ROLE" = first ] && [ ! -f "$KEEP/returning" ] && [ ! -f "$ASIDE/returning" ]; then
  [ -f "$DATA/core/_keyring" ] || finish 22 '{"problem":"no-keyring"}'
  # Step set-aside was here. What lies in its folder was the source, and file storage beside it is older, unless the source
  # is known to have been on that: then it is what a carry or somebody else had left.
  if [ -f "$KEEP/fresh" ] || [ -f "$KEEP/setting-aside" ]; then
    if [ -d "$KEEP/old-raft" ] && ! rmdir "$KEEP/old-raft" 2> /dev/null; then
      [ "$(cat /job/source)" = file ] || finish 28 '{"problem":"source-on-raft"}'
      stray=old-raft
    fi
  fi
  if [ -f "$KEEP/carried.manifest" ]; then
    manifest "$DATA" "$WORK/source.manifest"
    # What the old server took after the carry is in no other place and stays; only when Raft was live, too, is either lost.
    # vault.db goes first: where it is gone, or aside, a killed try has been past this.
    cmp -s "$WORK/source.manifest" "$KEEP/carried.manifest" || [ ! -e "$DATA/vault.db" ] || [ -e "$ASIDE/vault.db" ] ||
      sha256sum -c "$KEEP/carried.sum" > /dev/null 2>&1 ||
      finish 27 '{"problem":"both-have-been-live"}'
    digest=$(sha256sum < "$WORK/source.manifest" | cut -d' ' -f1)
  fi
  [ -z "${KEEP_WRITES:-}" ] || . /job/carryBack.sh
fi

if [ -f "$KEEP/returning" ]; then
  for name in vault.db raft node-id; do aside "$DATA/$name"; done
  exchange
  sync "$DATA" "$ASIDE" "$ASIDE/file-storage" 2> /dev/null || sync
  aside "$KEEP/returning"
fi

# Our own half copy of the file storage, which may have filled the volume (hazard F33), and the guards of guard.sh.
if cmp -s "$KEEP/guard" "$DATA/vault.db"; then rm -f "$DATA/vault.db"; fi
if cmp -s "$KEEP/lock" "$DATA/core/_migration"; then rm -f "$DATA/core/_migration"; fi
rm -rf "$KEEP/incoming" "$KEEP/guard" "$KEEP/lock" "$KEEP/outgoing" "$KEEP/outgoing.folders" "$KEEP/file-tables"
mkdir -p "$ASIDE" || finish 24 '{"problem":"no-space"}'
aside "$DATA/vault.db"
aside "$DATA/raft"
aside "$DATA/node-id"
if [ "$ROLE" = first ]; then
  # A server refuses a store with the lock of a killed migrate.
  aside "$DATA/core/_migration"
  # Of the marks of step set-aside a later one would think that what lies here by then is its own.
  for name in promoting carried.partial carried carried.sum carried.manifest carried.raft fresh setting-aside $stray; do aside "$KEEP/$name"; done
fi
# Not the whole disk: the node's other volumes may have gigabytes to write, and the server is down.
sync "$DATA" "$ASIDE" "$KEEP" 2> /dev/null || sync
[ "$ROLE" != first ] || sync "$DATA/core" 2> /dev/null || sync
kept=
[ ! -f "$ASIDE/returning" ] || read -r kept < "$ASIDE/returning"
finish 0 "{\"aside\":\"$(basename "$ASIDE")\",\"moved\":$moved,\"manifest\":\"$digest\"${kept:+,\"kept\":$kept}}"
