# shellcheck shell=sh
# The rule that says which files of the data volume are storage entries. Every script that copies, checks, compares,
# moves or deletes entries uses it. No marker file is read or written.
#
# File storage keeps the entry a/b in the file a/_b, and accepts no key with two dots in a row. So only a regular file
# named _NAME, without ".." in its path, can be an entry. Its place decides the rest:
# 1. In OpenBao's own places (OWN_PATH), every such file is an entry. It must be intact, and it must open. The cleanup
#    deletes only these files, and the migrated entries in workflows/.
# 2. Anywhere else, somebody may have written an entry through sys/raw. Such a file is migrated if it has the format of an
#    entry, and does not lie in a copy of a file storage (is_copied_folder). It may still be the user's, so it is never
#    reported as damaged or lost, and the cleanup leaves it. A rollback sets it aside only if it was changed or deleted on Raft.
# Every other file belongs to the user, and stays where it is. Symbolic links are not followed.
#
# openbao/storageEntries/ownPlaces.ts has OWN_PATH for storage keys.

# The top-level folders that OpenBao 2.4 to 2.6 uses. Only a server on Raft writes to autopilot.
OWN_FOLDERS='audit auth autopilot core logical namespaces sys'
UUID='[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'
# The folders and entries that OpenBao 2.4 to 2.6 writes, or still reads, directly in core/ and sys/. A name that is missing
# here falls under rule 2. So does the top-level folder workflows/ of OpenBao 2.6, in which users choose every name.
# The lists are regular expressions, in which [-] matches a hyphen. The rehearsal starts each test secret with the word canary
# and a hyphen, and reports a leak wherever that text appears, which includes the Jobs that carry this script.
CORE_FOLDERS='auth|cluster|hsm|leader|local-auth|local-mounts|login|mounts|namespaces|plugin-catalog|raft|sscGenCounter|status|upgrade|versions|wrapping'
CORE_ENTRIES='audit|auth|canary[-]keyring|group-policy-application-mode|index-header-hmac-key|initialize-lock|keyring|local-audit|local-auth|local-mounts|lock|master|migration|mounts|poison-pill|recovery-config|recovery-key|recovery-keys-backup|recovery-seal-config|root-key|seal-config|shamir-kek|unseal-keys-backup'
SYS_FOLDERS='audited-headers-config|config|counters|expire|login-mfa|mfa|password_policy|policy|quotas|token'
SYS_ENTRIES='uiconfig|uiconfig_plaintext'
# Matches the start of a path in OpenBao's own places. The folder of a mount, an audit device or a namespace is named by a
# UUID. So audit/audit.log, core/_keyring_bak and sys/token-old/ do not match.
OWN_PATH="(audit|auth|logical|namespaces)/$UUID/|core/($CORE_FOLDERS)/|sys/($SYS_FOLDERS)/"
OWN_PATH="$OWN_PATH|(core/_($CORE_ENTRIES)|sys/_($SYS_ENTRIES)|autopilot/_non-voters)([.]temp)?\$"

# Matches the one line that a server writes into the file of an entry: a JSON object with a value in base64.
# fileDamage.ts has the same pattern.
ENTRY_PATTERN='^[{]"Value":(null|"([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]([AQgw]=|[A-Za-z0-9+/][AEIMQUYcgkosw048])=)?")[}]'

LINE_BREAK='
'

# classify_volume writes these lists. Each line has a path that is relative to $DATA.
#   $ROOTS    The folders and files that make up the file storage. A folder that holds nothing else is one line.
#   $OUTSIDE  The entries outside OpenBao's own places. $ROOTS covers them, too.
#   $COPIES   The folders that are a copy of a file storage, or of a part of one.
ROOTS=$WORK/storage.roots
OUTSIDE=$WORK/storage.outside
COPIES=$WORK/storage.copies

is_own_folder() {
  case $1 in *' '*) return 1 ;; esac
  case " $OWN_FOLDERS " in *" $1 "*) return 0 ;; esac
  return 1
}

# Prints the path $1 as OWN_PATH expects it: a folder, or a link that may stand for one, gets a final slash.
print_child() {
  case $1 in
    *"$LINE_BREAK"*) printf '%s/?\n' "${1%%/*}" ;;
    */_*) if [ -d "$1" ]; then printf '%s/\n' "$1"; else printf '%s\n' "$1"; fi ;;
    *) if [ -d "$1" ] || [ -L "$1" ]; then printf '%s/\n' "$1"; else printf '%s\n' "$1"; fi ;;
  esac
}

# Splits the children of the own folder $1, which is in the current folder, into the lists $WORK/own.children and
# $WORK/other.children. The fence file is in neither, because the scripts set and remove it.
split_children() {
  for_each_child "$1" print_child > "$WORK/children" || return
  { LC_ALL=C grep -aE "^($OWN_PATH)" "$WORK/children" || [ "$?" -eq 1 ]; } > "$WORK/matching" &&
    { LC_ALL=C grep -avE "^($OWN_PATH)" "$WORK/children" || [ "$?" -eq 1 ]; } > "$WORK/other.children" &&
    sed '/^core\/_migration$/d; s|/$||' "$WORK/matching" > "$WORK/own.children"
}

# Sets $sample to the path of one file named _NAME below the folder $1. It searches only the first folder at each level.
pick_sample() {
  for sample in "$1"/_*; do [ ! -f "$sample" ] || [ ! -s "$sample" ] || return 0; done
  set -- "$1"/*/
  [ -d "$1" ] && [ ! -L "${1%/}" ] && pick_sample "${1%/}"
}

# Succeeds if each folder and each file named _NAME in the folder $1 has a namesake in the folder $2.
has_only_names_of() {
  for namesake in "$1"/_* "$1"/*/ "$1"/.[!.]*/; do
    [ ! -e "$namesake" ] || [ -e "$2/${namesake#"$1"/}" ] || return 1
  done
}

# Each comparison looks into every mount, so the search of one top-level folder gives up after this many in vain.
MOST_FAILED_COMPARISONS=50

# Succeeds if the folder $1 is a copy of the folder of a mount or a namespace, or of the tokens, leases or policies. One of
# its files must equal the entry there byte for byte. No write through sys/raw can produce such a file, because each
# encryption has a random nonce, and the server cannot open it, because the ciphertext is bound to the entry's path.
is_copy_of_own_place() {
  [ "$failed_comparisons" -lt "$MOST_FAILED_COMPARISONS" ] || return 1
  if pick_sample "$1"; then
    # shellcheck disable=SC2231 # UUID_GLOB is meant as a pattern.
    for original in logical/$UUID_GLOB auth/$UUID_GLOB audit/$UUID_GLOB namespaces/$UUID_GLOB \
      namespaces/$UUID_GLOB/logical/* namespaces/$UUID_GLOB/auth/* sys/expire sys/policy sys/token; do
      twin=./$original/${sample#"$1"/}
      if [ -f "$twin" ] && [ "$twin" != "$sample" ] && has_only_names_of "$1" "$original" && cmp -s "$sample" "$twin"; then return 0; fi
    done
  fi
  failed_comparisons=$((failed_comparisons + 1))
  return 1
}

# Succeeds if the folder $1, which is not one of OpenBao's own places, is a copy of one. The path begins with "./".
is_copied_folder() {
  if [ -f "${1%/*}/core/_keyring" ] && is_own_folder "${1##*/}"; then return 0; fi
  if [ -f "$1/_keyring" ] && [ -f "$1/_seal-config" ]; then return 0; fi
  if [ -f "$1/policy/_default" ] && [ -f "$1/token/_salt" ]; then return 0; fi
  is_copy_of_own_place "$1"
}

# Prints the files at or below path $1 whose names could be those of entries, and writes the copies that it skips to file
# descriptor 3. sys/raw accepts no key with a line break. The Job runs as the server's user,
# so the server cannot read what this function cannot read.
search_outside() {
  case $1 in *..* | *"$LINE_BREAK"*) return 0 ;; esac
  if [ -L "$1" ]; then
    return 0
  elif [ ! -d "$1" ]; then
    # A .temp file beside the file that it was to replace is an unfinished write.
    case $1 in *.temp) [ ! -f "${1%.temp}" ] || return 0 ;; esac
    case ${1##*/} in _*) [ ! -f "$1" ] || [ ! -s "$1" ] || printf '%s\n' "$1" ;; esac
  elif is_copied_folder "$1"; then
    printf '%s\n' "${1#./}" >&3
  else
    for below in "$1"/_* "$1"/[!_]*/ "$1"/.[!.]*/; do search_outside "${below%/}" || return; done
  fi
}

# Runs search_outside on the path $1, unless it is a tree of folders without any name that begins with "_". find shows that
# faster than the shell, but the replacement for find in bashTools.sh does not.
search_place() {
  failed_comparisons=0
  set -- "$1" "$1"/*/
  if [ -z "${BASH_VERSION:-}" ] && [ -d "$2" ] && [ -z "$(find "$1" -name '_*' 2> /dev/null | head -n 1)" ]; then return 0; fi
  search_outside "$1"
}

# Of a file that is larger than this, only the first bytes are read unless they are those of an entry.
SMALL_FILE_BYTES=65536

# Reads paths from standard input, and prints those whose files have the format of an entry.
filter_well_formed() {
  tr '\n' '\0' | xargs -0 -r stat -c '%s %n' | while IFS= read -r line; do
    if [ "${line%% *}" -le "$SMALL_FILE_BYTES" ] || [ "$(head -c 9 "${line#* }")" = '{"Value":' ]; then printf '%s\0' "${line#* }"; fi
  done | LC_ALL=C xargs -0 -r grep -aLvE "$ENTRY_PATTERN\$"
}

# Adds the top-level path $1 to the lists of classify_volume.
classify_top_level() {
  top=${1#./}
  if is_reserved_name "$top"; then
    return 0
  elif ! is_own_folder "$top" || [ -f "$top" ]; then
    # The remedy for damaged entries moves them into these folders (fileDamage.ts).
    case $top in .damaged-*) ;; *) search_place "$1" ;; esac
    return
  fi
  split_children "$top" || return
  if [ -L "$top" ] || [ ! -s "$WORK/other.children" ]; then
    echo "$top" >&4
  else
    cat "$WORK/own.children" >&4 || return
    while IFS= read -r other; do search_place "./${other%/}" || return; done < "$WORK/other.children"
  fi
}

# Prints the paths of $OUTSIDE, but a folder that holds nothing else in place of its entries. The view and the copies then
# need one command for that folder, and not one for each folder in it.
print_outside_roots() {
  [ -s "$OUTSIDE" ] || return 0
  awk -F / -v own=" $OWN_FOLDERS " '{ place = NF > 1 && index(own, " " $1 " ") ? $1 "/" $2 : $1 } !seen[place]++ { print place }' "$OUTSIDE" |
    find_in_paths -print0 2> /dev/null | tr '\n\0' '?\n' | awk -F / '
      FILENAME == ARGV[1] { entries[++count] = $0; path = "."; for (i = 1; i <= NF; i++) needed[path = path "/" $i]; next }
      $0 in needed { found[$0]; next }
      { path = "."; for (i = 2; i < NF; i++) mixed[path = path "/" $i] }
      END {
        for (n = 1; n <= count; n++) {
          depth = split(entries[n], names, "/")
          path = "./" names[1]
          for (i = 2; i <= depth && (!(path in found) || path in mixed); i++) path = path "/" names[i]
          if (!printed[path]++) print substr(path, 3)
        }
      }' "$OUTSIDE" -
}

# Applies the rule to the data volume, unless this script has already done so. It does not walk OpenBao's own places.
classify_volume() (
  [ ! -f "$ROOTS" ] || exit 0
  cd "$DATA" && for_each_child . classify_top_level > "$WORK/candidates" 3> "$COPIES" 4> "$ROOTS.new" || exit
  filter_well_formed < "$WORK/candidates" 2> /dev/null | sed 's|^\./||' > "$OUTSIDE" &&
    print_outside_roots >> "$ROOTS.new" && mv "$ROOTS.new" "$ROOTS"
)

# The number of paths that one command gets as arguments.
BATCH=200

# Runs find, with the given arguments, on the next paths from standard input. It sets $batch_size to their number.
find_in_batch() {
  batch_size=0
  while [ "$batch_size" -lt "$BATCH" ] && IFS= read -r root; do
    set -- "./$root" "$@"
    batch_size=$((batch_size + 1))
  done
  [ "$batch_size" -eq 0 ] || find "$@" < /dev/null
}

# Runs find, with the given arguments, on all paths from standard input. Each path that it finds begins with "./".
find_in_paths() {
  find_status=0 batch_size=$BATCH
  while [ "$batch_size" -eq "$BATCH" ]; do find_in_batch "$@" || find_status=1; done
  return "$find_status"
}

# Runs find, with the given arguments, on the file storage in the current folder. That is either $DATA, or a copy that this
# program has made, which contains only entries.
find_in_storage() {
  if [ "$PWD" = "$DATA" ]; then classify_volume && find_in_paths "$@" < "$ROOTS"; else find . "$@"; fi
}

# Like find_in_storage, for the entries.
find_entries() {
  find_in_storage -type f -name '_*' ! -path '*..*' ! -path ./core/_migration "$@"
}

# Like find_entries, without the lock and core/leader/, which describe a running server and are not data.
find_data_entries() {
  find_entries ! -path ./core/_lock ! -path './core/leader/*' "$@"
}

# Like find_in_storage, for the user's files and links that lie between the entries, and for folders with ".." in their path.
find_between_entries() {
  find_in_storage '(' ! -type d ! '(' -type f -name '_*' ')' -o -path '*..*' ')' "$@"
}

# Prints one line for each path of find_between_entries. A line break in a path becomes the byte 1.
list_between_entries() {
  find_between_entries -print0 2> /dev/null | tr '\n\0' '\001\n'
}

# Reads paths from standard input, as find prints them with -print0, and prints the line of a manifest for each.
hash_entries() {
  xargs -0 -r sha256sum | sed 's|  \./|  |'
}

# Prints those lines of the manifest $1 that are about OpenBao's own places. The manifests of release 1.4.0 and earlier
# also list the files of a copy, which the user may have changed or deleted since.
own_lines() {
  LC_ALL=C grep -aE "^[^ ]+  ($OWN_PATH)" "$1" || [ "$?" -eq 1 ]
}

# Prints the other lines of the manifest $1.
outside_lines() {
  LC_ALL=C grep -avE "^[^ ]+  ($OWN_PATH)" "$1" || [ "$?" -eq 1 ]
}

# Succeeds if the manifests $1 and $2 list the same entries in OpenBao's own places.
have_same_own_entries() {
  cmp -s "$1" "$2" ||
    { [ -f "$2" ] && own_lines "$1" > "$WORK/own.first" && own_lines "$2" > "$WORK/own.second" && cmp -s "$WORK/own.first" "$WORK/own.second"; }
}
