# Apptainer sources this in a container, before it executes the program; see `container-start.h`.
# Its shell is built in, and the image may have any options of the shell on. Nothing may be printed.

# Prints what a variable will be, in a subshell. The host's variables are restored only after us.
# In Singularity 3, no pattern matches more than a line.
__acme_value() {
  set +eu -f
  if eval "[ -n \"\${$1+set}\" ]"; then eval "printf %s \"\$$1\""; return; fi
  IFS='
'
  for entry in $__exported_env__; do
    case $entry in "$1="*) printf %s "${entry#*=}" ;; esac
  done
}

# Prints a list of binds without ours, which come first.
__acme_other_binds() {
  list=$1
  while :; do
    case ${list%%,*} in */.singularity.d/acme* | */zz-acme.sh) ;; *) break ;; esac
    case $list in *,*) list=${list#*,} ;; *) list= ;; esac
  done
  printf %s "$list"
}

# Prints the program that the action $1 executes, given the first argument $2.
__acme_program() {
  if [ "$1" = exec ]; then echo "$2"; return; fi
  if [ -n "${SINGULARITY_APPNAME:-}" ]; then
    echo "/scif/apps/$SINGULARITY_APPNAME/scif/runscript"
    return
  fi
  # Apptainer interprets the runscript of a Docker image itself, and executes the entry point.
  while read -r line; do
    word=${line#*\"}
    case $line in
      OCI_ENTRYPOINT=\'\"*) echo "${word%%\"*}"; return ;;
      OCI_CMD=*) echo "${2:-${word%%\"*}}"; return ;;
    esac
  done </.singularity.d/runscript
  echo /.singularity.d/runscript
}

# Prints the library's answer, in a subshell. $1 is the value for LD_PRELOAD, and $2 the record file.
__acme_probe() {
  set +eu
  folders=${SING_USER_DEFINED_PREPEND_PATH:+$SING_USER_DEFINED_PREPEND_PATH:}${PATH:-}
  folders=$folders${SING_USER_DEFINED_APPEND_PATH:+:$SING_USER_DEFINED_APPEND_PATH}
  program=$(__acme_program "$3" "$4")
  PATH=${SING_USER_DEFINED_PATH:-$folders} LD_PRELOAD=$1 ACME_FILE_RECORDS=$2 \
    ACME_CHECK_PROGRAM=$program ACME_CHECK_FOLDER=$5 /bin/sh -c :
}

# The arguments are the library, the record file, the action, its first argument, and the working folder.
__acme_enter() {
  # A container within this one would inherit our mounts.
  for __acme_name in APPTAINER_BIND SINGULARITY_BIND; do
    __acme_old=$(__acme_value "$__acme_name")
    if [ -n "$__acme_old" ]; then export "$__acme_name=$(__acme_other_binds "$__acme_old")"; fi
  done
  __acme_old=$(__acme_value LD_PRELOAD)
  # The second is for an image without libdl; see `observer-library.ts`.
  for __acme_name in "$1" "$1.without-libdl"; do
    __acme_new=${__acme_old:+$__acme_old:}$__acme_name
    case $({ __acme_probe "$__acme_new" "$2" "$3" "$4" "$5" || :; } 2>&1) in *observable)
      export LD_PRELOAD="$__acme_new" ACME_FILE_RECORDS="$2"
      break
      ;;
    esac
  done
  unset __acme_name __acme_old __acme_new
}
