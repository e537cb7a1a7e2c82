# SLURM's accounting, in a database of its own: with it there are names of clusters, accounts and their
# limits. Only for machines that have nothing else of SLURM, such as the roots of e2e/systems, since its
# connections take munge's usual socket.

# Of slurm.conf. With `safe`, a job starts only if its whole time limit fits into what is left of a budget.
accounting_lines() {
  if [ -z "$has_accounts" ]; then
    echo "AccountingStorageType=accounting_storage/none"
    return
  fi
  printf '%s\n' "AccountingStorageType=accounting_storage/slurmdbd" \
    "AccountingStorageHost=$(controller_address)" "AccountingStoragePort=$accounts_port" \
    "AccountingStorageEnforce=associations,limits,qos,safe"
}

start_accounts() {
  [ -n "$has_accounts" ] || return 0
  is_alive "$farm_dir/run/slurmdbd.pid" slurmdbd && return
  command -v mariadbd slurmdbd >/dev/null || cannot "missing: mariadb-server, slurmdbd"
  mkdir -p /run/munge
  [ -e /run/munge/munge.socket.2 ] || ln -s "$munge_socket" /run/munge/munge.socket.2
  start_database
  accounting_conf >"$farm_dir/slurmdbd.conf"
  chmod 600 "$farm_dir/slurmdbd.conf"
  MYSQL_UNIX_PORT=$farm_dir/db/socket slurmdbd 2>>"$farm_dir/log/slurmdbd.start" </dev/null
  wait_for 20 knows_cluster || fail "slurmdbd does not answer: $(tail -3 "$farm_dir/log/slurmdbd.log")"
}

knows_cluster() { sacctmgr --immediate add cluster acmefarm 2>&1 | grep -qE 'already exists|acmefarm'; }

start_database() {
  local folder=$farm_dir/db
  mkdir -p "$folder"
  chown mysql "$folder"
  mariadb-install-db --no-defaults --user=mysql --datadir="$folder" --skip-test-db \
    --auth-root-authentication-method=normal >"$farm_dir/log/database" 2>&1
  # Not as a job of this shell, which waits for its jobs.
  (
    mariadbd --no-defaults --user=mysql --datadir="$folder" --socket="$folder/socket" \
      --skip-networking --pid-file="$folder/pid" >>"$farm_dir/log/database" 2>&1 </dev/null &
  )
  wait_for 20 database_answers || fail "no database: $(tail -3 "$farm_dir/log/database")"
}

database_answers() { mariadb --socket="$farm_dir/db/socket" --execute='select 1' >/dev/null 2>&1; }

stop_accounts() {
  end_process "$farm_dir/run/slurmdbd.pid" slurmdbd
  end_process "$farm_dir/db/pid" mariadbd
  rm -rf "$farm_dir/db"
}

accounting_conf() {
  cat <<CONF
AuthType=auth/munge
DbdHost=$(uname -n | cut -d. -f1)
DbdAddr=$(controller_address)
DbdPort=$accounts_port
SlurmUser=root
LogFile=$farm_dir/log/slurmdbd.log
PidFile=$farm_dir/run/slurmdbd.pid
StorageType=accounting_storage/mysql
StorageHost=localhost
StorageUser=root
StorageLoc=slurm
CONF
}
