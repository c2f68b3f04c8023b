# What every Job's script reads in first: the pod's folders, how a script ends, and checks that several scripts make.
umask 077
DATA=/openbao/data
KEEP=$DATA/.openbao-raft-migration
WORK=/scratch

[ -z "${BASH_VERSION:-}" ] || . /job/bashTools.sh

# The result goes to the termination message, and to the log, where the caller finds it sooner.
finish() { # code (0 done, 20-29 refused, others failed), JSON
  before_finish
  printf '%s' "$2" > /dev/termination-log
  echo "@result $1 $2"
  exit "$1"
}

# A script that has something to remove at its end defines this again.
before_finish() { :; }

# An image need not have them all, and a tool that is missing looks like a folder that is empty.
require_tools() { # code, tools
  refusal=$1
  shift
  for tool in "$@"; do
    command -v "$tool" > /dev/null || finish "$refusal" "{\"problem\":\"missing-tool\",\"tool\":\"$tool\"}"
  done
}

# A closed folder looks like one that is empty, too. It is tested by entering it: a shell thinks that root may do
# everything, which root may not without its capabilities.
require_access() { # code
  for folder in "$DATA" "$DATA/core"; do
    [ ! -e "$folder" ] || (cd "$folder") 2> /dev/null ||
      finish "$1" "{\"problem\":\"closed-folder\",\"folder\":\"$folder\",\"owner\":$(stat -c %u "$folder"),\"readBy\":$(id -u)}"
  done
}

# A server that was started since this Job was made holds a lock on its store. Alpine's image has the tool that tells.
# The file is opened for writing: NFS locks no file that is only read.
require_no_server() { # code
  if command -v flock > /dev/null && [ -w "$DATA/vault.db" ]; then
    (flock -n 9) 9<> "$DATA/vault.db" || finish "$1" '{"problem":"server-runs"}'
  fi
}

entries() { # folder of the file storage: its top-level folders, without ours and Raft's
  for path in "$1"/*/; do
    name=$(basename "$path")
    case $name in lost+found | raft) ;; *) printf '%s\n' "$name" ;; esac
  done
}

free() { # folder: KiB
  df -Pk "$1" | awk 'NR == 2 { print $4 }'
}
