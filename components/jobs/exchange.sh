# shellcheck shell=sh
# The part of rollbackAside.sh that replaces the old file storage with the new one, which carryBack.sh has built in
# $KEEP/outgoing. The old entries go to $ASIDE/file-storage, and the user's files keep their paths. The fence file stays
# in place, and keeps a server from starting on a mixture of both stores. After a crash, the exchange can simply run
# again, also if an earlier release has begun it, which renamed whole top-level folders.
#
# Marker files in $KEEP: it reads returning and outgoing.folders (carryBack.sh), and empties outgoing/.

NEW=$KEEP/outgoing
OLD=$ASIDE/file-storage

# Moves the paths on standard input, one on each line, into the folder $1.
move_into() {
  # shellcheck disable=SC2016 # The inner shell expands its arguments.
  tr '\n' '\0' | xargs -0 -r /bin/sh -c 'exec mv "$@" "$0/"' "$1"
}

exists() { [ -e "$1" ] || [ -L "$1" ]; }

# Moves the path $1, which is below $NEW or $OLD, to the same place on the volume. If that place is taken, two folders are
# merged. A file is only replaced by a new entry that differs from it, and is then kept in $OLD.
put_in_place() {
  case $1 in "$NEW"/*) place=${1#"$NEW"/} ;; *) place=${1#"$OLD"/} ;; esac
  if [ "$1" = "$NEW/$place" ] && [ -f "$1" ] && [ -f "$DATA/$place" ] && ! cmp -s "$1" "$DATA/$place"; then
    replaced=$OLD/$place
    mkdir -p "${replaced%/*}" && mv -f "$DATA/$place" "$replaced" || return
  fi
  if ! exists "$DATA/$place"; then
    target=$DATA/$place
    mkdir -p "${target%/*}" && mv "$1" "$target"
  elif [ -d "$1" ] && [ -d "$DATA/$place" ]; then
    for_each_child "$1" put_in_place
  fi
}

# Moves the old entries of the own folder $1 to $OLD. The folder there gets its name when it has all of them. It is also
# made if there are none, so that a later run does not take the new entries for old ones.
set_old_entries_aside() {
  mkdir -p "$OLD/$1.partial"
  [ ! -d "$DATA/$1" ] || (cd "$DATA" && split_children "$1" && move_into "$OLD/$1.partial" < "$WORK/own.children")
  # No server may start on the old file storage in its new place either.
  [ "$1" != core ] || [ ! -f "$DATA/core/_migration" ] || cp "$DATA/core/_migration" "$OLD/core.partial/"
  mv "$OLD/$1.partial" "$OLD/$1"
  flush "$OLD/$1" "$OLD"
}

# Moves the new entries of the own folder $1 into place.
install_new_entries() {
  mkdir -p "$DATA/$1"
  (cd "$NEW" && split_children "$1")
  # A server that started while a path was missing may have created it again.
  while IFS= read -r path; do move_aside "$DATA/$path"; done < "$WORK/own.children"
  (cd "$NEW" && move_into "$DATA/$1" < "$WORK/own.children")
  put_in_place "$NEW/$1"
  flush "$DATA/$1"
  rm -rf "${NEW:?}/$1"
  rmdir "$OLD/$1" 2> /dev/null || true
}

# Moves the user's file $1 from $OLD back to the volume. A failure, as in a folder of another user, must not keep OpenBao down.
return_file() {
  put_in_place "$1" 2> /dev/null || echo "A file that is not a storage entry could not be moved back, and stays in $OLD."
}

# Calls return_file for the path $1 unless it is an entry. For a folder, it does so with everything in it.
return_unless_entry() {
  if [ -L "$1" ]; then
    return_file "$1"
  elif [ -d "$1" ]; then
    case ${1##*/} in *..*) return_file "$1" ;; *) for_each_child "$1" return_unless_entry ;; esac
  else
    case ${1##*/} in _*..* | [!_]*) return_file "$1" ;; *) [ -f "$1" ] || return_file "$1" ;; esac
  fi
}

# Moves the user's files that lay between the old entries of the own folder $1 back to their paths. They are rare, and find
# is much faster than the shell at showing that there are none.
return_users_files() {
  # An earlier release moved the whole folder aside.
  (cd "$OLD" && split_children "$1")
  while IFS= read -r path; do ! exists "$OLD/${path%/}" || return_file "$OLD/${path%/}"; done < "$WORK/other.children"
  [ "$(cd "$OLD/$1" && find_between_entries 2> /dev/null | wc -l)" -eq 0 ] || return_unless_entry "$OLD/$1"
}

exchange_own_folder() {
  if [ -d "$NEW/$1" ] || ! grep -qxF "$1" "$KEEP/outgoing.folders"; then
    [ -e "$OLD/$1" ] || set_old_entries_aside "$1"
  fi
  [ ! -d "$NEW/$1" ] || install_new_entries "$1"
  [ ! -d "$OLD/$1" ] || return_users_files "$1"
}

# Outside OpenBao's own folders, outgoing/ has only the entries that were written on Raft.
exchange_other_path() {
  [ ! -e "$NEW/$1" ] || put_in_place "$NEW/$1"
  [ ! -d "$OLD/$1" ] || put_in_place "$OLD/$1"
}

exchange() {
  mkdir -p "$OLD"
  { read -r _ && cat; } < "$KEEP/returning" > "$WORK/exchanged"
  while IFS= read -r name; do
    if ! is_own_folder "$name"; then exchange_other_path "$name"; elif [ "$name" != core ]; then exchange_own_folder "$name"; fi
  done < "$WORK/exchanged"
  exchange_own_folder core
  flush "$DATA" "$ASIDE" "$OLD" "$KEEP/rolled-back" "$NEW"
}
