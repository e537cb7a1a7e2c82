# How nodes see the shared folders. On a real cluster each node caches file attributes, and keeps a
# deleted file under a hidden name while it is open. bindfs does both, without a file server.

# The shortest time for which NFS caches attributes by default (`acregmin`).
readonly attribute_cache_s=3

# `bindfs`, `nfs`, or `local` if nodes see this machine's folders directly.
file_system() { cat "$farm_dir/file-system" 2>/dev/null || echo local; }

choose_file_system() {
  [ ! -e "$farm_dir/file-system" ] || return 0
  if [ "$(mode)" = loopback ]; then
    echo local
  elif [ -n "$nfs_export" ]; then
    echo nfs
  elif (install_packages bindfs:bindfs) && can_mount_bindfs; then
    echo bindfs
  else
    say "bindfs does not work here: nodes see the shared folders without a cache"
    echo local
  fi >"$farm_dir/file-system"
}

# The mount and the daemon end with the namespaces of the trial.
can_mount_bindfs() {
  unshare --mount --pid --fork bindfs "$shared_dir" "$shared_dir" 2>/dev/null
}

# Runs in a node's namespaces, so the mounts and their daemons end with the node's other processes.
mount_shared_folders() {
  local folder
  case $(file_system) in
    nfs) mount -t nfs -o "$nfs_options" "$nfs_export" "$shared_dir" ;;
    bindfs)
      # Missing names are not cached: unlike NFS, FUSE would keep them after a listing of their folder.
      for folder in "${cached_folders[@]}"; do
        bindfs -o "attr_timeout=$attribute_cache_s,entry_timeout=$attribute_cache_s" "$folder" "$folder"
      done
      ;;
  esac
}
