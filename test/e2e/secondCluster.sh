#!/usr/bin/env bash
# Usage: secondCluster.sh COMMAND...
#
# Runs a command that builds the throw-away cluster while another such cluster is in use. The cluster's addresses, cgroups
# and sockets are fixed, so the command gets its own network, mount, process and cgroup namespaces. It cannot reach any
# other machine, so the tools must be installed already. Its cluster ends with it.
set -eu

readonly CGROUP=obr-second
readonly PRIVATE_FOLDERS=(/var/lib/kubelet /var/lib/cni /var/log/containers)
readonly CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/openbao-raft-migration
readonly SHARED_CACHES=(tools images pulumi-home runs)

# Prints the mount point, type and options of each cgroup hierarchy.
list_hierarchies() {
  findmnt --noheadings --raw --types cgroup,cgroup2 --output TARGET,FSTYPE,FS-OPTIONS
}

create_cgroups() {
  local folder file
  while read -r folder _; do
    mkdir -p "$folder/$CGROUP/tests"
    # With cgroup v1, no process can join a cpuset until it has CPUs and memory.
    for file in cpuset.cpus cpuset.mems; do
      if [ -e "$folder/$file" ]; then
        cat "$folder/$file" > "$folder/$CGROUP/$file"
        cat "$folder/$file" > "$folder/$CGROUP/tests/$file"
      fi
    done
    # This cgroup competes with each single process of the other tests, so it needs the weight of several.
    if [ -e "$folder/$CGROUP/cpu.shares" ]; then echo 4096 > "$folder/$CGROUP/cpu.shares"; fi
  done < <(list_hierarchies)
}

remove_cgroups() {
  local folder
  while read -r folder _; do
    find "$folder/$CGROUP" -depth -type d -delete
  done < <(list_hierarchies)
}

# Moves this shell into the given cgroup of each hierarchy.
join_cgroup() {
  local folder
  while read -r folder _; do
    echo 0 > "$folder/$1/cgroup.procs"
  done < <(list_hierarchies)
}

# Replaces the cache with the given empty folder, except for the shared parts. These keep their paths, because a path
# that differed would make each cluster rebuild the other's images and plugins.
mount_cache() {
  local name point
  # This namespace has copies of the first cluster's mounts. Once hidden, they could not be unmounted any more.
  while read -r point; do
    [[ $point == "$CACHE"/cluster/* ]] || continue
    # A copy vanishes by itself when the first cluster removes that container.
    umount --lazy "$point" 2> /dev/null || ! mountpoint --quiet "$point" || umount --lazy "$point"
  done < <(findmnt --noheadings --list --output TARGET | sort --reverse)
  for name in "${SHARED_CACHES[@]}"; do
    mkdir -p "$CACHE/$name" "$1/$name"
    mount --bind "$CACHE/$name" "$1/$name"
  done
  mount --rbind "$1" "$CACHE"
}

# Runs as the first process of the new namespaces. Its arguments are the folder for the cache, and the command.
run_inside() {
  local folder type options hierarchies
  mount_cache "$1"
  shift
  hierarchies=$(list_hierarchies)
  # After a new mount, the root of each hierarchy is the cgroup in which the namespace was created.
  while read -r folder type options; do
    umount --lazy "$folder"
    mount --types "$type" --options "$options" "$type" "$folder"
  done <<< "$hierarchies"
  # With cgroup v2, a cgroup that passes controllers on to its children may not contain processes.
  join_cgroup tests
  mount --types tmpfs tmpfs /run
  # A new sysfs lists the links of this network namespace.
  mkdir /run/sys
  mount --types sysfs sysfs /run/sys
  mount --bind /run/sys/class/net /sys/class/net
  mount --bind /run/sys/devices/virtual/net /sys/devices/virtual/net
  for folder in "${PRIVATE_FOLDERS[@]}"; do
    if [ -d "$folder" ]; then mount --types tmpfs tmpfs "$folder"; fi
  done
  mount --make-rshared /
  ip link set lo up
  # This shell stays the first process, because that one has to collect the cluster's orphaned processes.
  "$@" &
  wait "$!"
}

if [ "$1" = --inside ]; then
  shift
  run_inside "$@"
  exit
fi

private=$(mktemp -d "$CACHE-second.XXXX")
trap 'rm -rf --one-file-system "$private"; remove_cgroups' EXIT
create_cgroups
(
  join_cgroup "$CGROUP"
  exec unshare --net --mount --cgroup --pid --kill-child --mount-proc bash "$0" --inside "$private" "$@"
)
