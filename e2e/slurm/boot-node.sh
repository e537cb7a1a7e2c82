#!/usr/bin/env bash
# Runs inside a node's new namespaces: gives it its name, its own /tmp, /dev/shm, host table and
# mounts of the shared folders, and starts its slurmd there.
# usage: boot-node.sh NAME
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
. "$here/settings.sh"
. "$here/mounts.sh"
name=$1
hostname "$name" 2>/dev/null || echo "$name" >/proc/sys/kernel/hostname

own=$farm_dir/nodes/$name/tmp
mkdir -p "$own"
chmod 1777 "$own"
for folder in "${shared_folders[@]}"; do
  [[ $folder == /tmp/* && -d $folder ]] || continue
  mkdir -p "$own/${folder#/tmp/}"
  mount --bind "$folder" "$own/${folder#/tmp/}"
done
mount --rbind "$own" /tmp
mount -t tmpfs -o mode=1777 shm /dev/shm
mount --bind "$farm_dir/hosts" /etc/hosts
cd /
mount_shared_folders
exec slurmd -f "$config_file" -N "$name"
