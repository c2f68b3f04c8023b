# shellcheck shell=sh
# The part of rollbackAside.sh that replaces the old file storage with the new one, which carryBack.sh has built in
# $KEEP/outgoing. The old entries go to $ASIDE/file-storage, and the user's files keep their paths. The fence file stays
# in place, and keeps a server from starting on a mixture of both stores. After a crash, the exchange can simply run
# again, also if an earlier release has begun it, which renamed whole top-level folders.
#
# Marker files in $KEEP: it reads returning, outgoing.folders and outgoing.deleted (carryBack.sh), and empties outgoing/.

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

# Moves the user's files that lay between the old entries back to their paths. carryBack.sh has listed them, unless this run
# only completes the exchange of an earlier one.
return_files_between_entries() {
  [ -f "$WORK/users.files" ] || (cd "$OLD" && list_between_entries) > "$WORK/users.files"
  while IFS= read -r line; do
    path=$OLD/${line#./}
    # The final dot keeps a line break at the end of the name.
    exists "$path" || { path=$(printf '%s.' "$path" | tr '\001' '\n') && path=${path%.}; }
    ! exists "$path" || return_file "$path"
  done < "$WORK/users.files"
}

# An earlier release moved the whole own folder $1 aside. This function moves back what is not in OpenBao's own places.
return_other_children() {
  (cd "$OLD" && split_children "$1")
  while IFS= read -r path; do
    case $path in
      # split_children does not list a name with a line break.
      */'?') for named in "$OLD/$1"/*"$LINE_BREAK"* "$OLD/$1"/.*"$LINE_BREAK"*; do ! exists "$named" || return_file "$named"; done ;;
    esac
    ! exists "$OLD/${path%/}" || return_file "$OLD/${path%/}"
  done < "$WORK/other.children"
}

# Moves the entries outside OpenBao's own places that were deleted on Raft to $ASIDE/deleted-on-raft.
set_deleted_entries_aside() (
  [ -f "$KEEP/outgoing.deleted" ] && cd "$DATA" || exit 0
  while IFS= read -r path; do
    [ -f "./$path" ] || continue
    target=$ASIDE/deleted-on-raft/$path
    mkdir -p "${target%/*}" && mv -f "./$path" "$target" || { echo "An entry that was deleted on Raft could not be set aside." && continue; }
    # File storage would list an empty folder as a key.
    folder=./$path
    while folder=${folder%/*} && rmdir "$folder"; do :; done
    flush "${target%/*}" "$folder" || exit
  done < "$KEEP/outgoing.deleted" 2> /dev/null
)

exchange_own_folder() {
  if [ -d "$NEW/$1" ] || ! grep -qxF "$1" "$KEEP/outgoing.folders"; then
    [ -e "$OLD/$1" ] || set_old_entries_aside "$1"
  fi
  [ ! -d "$NEW/$1" ] || install_new_entries "$1"
  [ ! -d "$OLD/$1" ] || return_other_children "$1"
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
  return_files_between_entries
  set_deleted_entries_aside
  flush "$DATA" "$ASIDE" "$OLD" "$KEEP/rolled-back" "$NEW"
}
