# shellcheck shell=sh
# Presents entries in the format of file storage to `bao operator migrate`. migrate.sh sources this file. It writes only
# into the work folder, and reads or writes no marker file.

# The view is a folder of symbolic links to the entries of a file storage. migrate can write its lock there,
# and entries can be omitted or replaced, without any write to the source. Links to the real file storage go
# through a read-only mount, because migrate deletes every empty entry that it finds, before the script could
# count it (hazard F20).
VIEW=$WORK/view

# Creates a link in the folder $1 to each path on standard input. Each path ends with a zero byte.
link_into() {
  # shellcheck disable=SC2016 # The inner shell expands its arguments.
  xargs -0 -r /bin/sh -c 'exec ln -s "$@" "$0/"' "$1"
}

print_with_zero_byte() { printf '%s\0' "$1"; }

# Builds $VIEW, a folder of symbolic links to the file storage in folder $1, for `bao operator migrate` to
# read. The folder is a copy that this program has made, which contains only entries.
build_view() {
  mkdir -p "$VIEW" && for_each_child "$1" print_with_zero_byte | link_into "$VIEW" && expand_link core
}

# Replaces the symbolic link at path $1 in $VIEW with a real folder that has a link for each child, so that
# single children can be changed. It does the same for the folders above $1.
expand_link() {
  case $1 in */*) expand_link "${1%/*}" ;; esac
  [ -L "$VIEW/$1" ] || return 0
  to=$(readlink "$VIEW/$1")
  rm "$VIEW/$1" && mkdir "$VIEW/$1" && for_each_child "$to" print_with_zero_byte | link_into "$VIEW/$1"
}

# Removes the link at path $1 from $VIEW, so that `bao operator migrate` does not copy that path. The file
# storage itself is not changed.
omit_from_view() {
  case $1 in */*) expand_link "${1%/*}" ;; esac
  rm -f "$VIEW/$1"
}

# Builds a view (a folder of symbolic links) of the file storage in folder $1, on which a server cannot affect
# anything outside its pod. The view omits the leases of secrets engines (which the server would revoke at
# real databases), the audit devices, and the data of all mounts except those in /job/quiet, which lists the
# mounts that never change external systems. It also omits the rate limit quotas, which would throttle the
# program while it reads the copy. $2 can name another list than /job/quiet.
build_isolated_view() {
  build_view "$1"
  for path in "$1"/sys/quotas "$1"/namespaces/*/sys/quotas; do
    [ ! -e "$path" ] || omit_from_view "${path#"$1"/}"
  done
  # The leases of logins stay among the entries that are copied (the view), because a token is not valid
  # without its lease.
  for leases in "$1"/sys/expire/id "$1"/namespaces/*/sys/expire/id; do
    for path in "$leases"/*; do
      [ ! -e "$path" ] || [ "$(basename "$path")" = auth ] || omit_from_view "${path#"$1"/}"
    done
  done
  for path in "$1"/core/_audit "$1"/core/_local-audit "$1"/logical/* "$1"/auth/* \
    "$1"/namespaces/*/logical/* "$1"/namespaces/*/auth/*; do
    # The identity store stays in the view if it has an entity (in "packer") or an issuer. OpenBao refuses the token of
    # a login whose entity is missing, and an issuer that the view lacks would look as if somebody had removed it.
    [ ! -d "$path/packer" ] && [ ! -f "$path/oidc_tokens/_config" ] || continue
    [ ! -e "$path" ] || grep -qxF "${path#"$1"/}" "${2:-/job/quiet}" || omit_from_view "${path#"$1"/}"
  done
}
