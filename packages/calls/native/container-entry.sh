# Apptainer sources this in a container, before it executes the program; see `container-start.h`.
# Its shell is built in, and the image may have any options of the shell on. Nothing may be printed.

# Sets __acme_value to what a variable will be. The host's variables are restored only after us.
__acme_get() {
  eval "__acme_value=\${$1-}; __acme_is_set=\${$1+yes}"
  if [ -n "$__acme_is_set" ]; then return; fi
  __acme_rest="
${__exported_env__:-}"
  case $__acme_rest in *"
$1="*)
    __acme_rest=${__acme_rest#*"
$1="}
    __acme_value=${__acme_rest%%"
"*}
    ;;
  esac
}

# Prints the program that the action $1 executes, given the first argument $2.
__acme_program() {
  if [ "$1" = exec ]; then echo "$2"; return; fi
  if [ -n "${SINGULARITY_APPNAME:-}" ]; then echo "/scif/apps/$SINGULARITY_APPNAME/scif/runscript"; return; fi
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
  PATH=${SING_USER_DEFINED_PATH:-$folders} LD_PRELOAD=$1 ACME_FILE_RECORDS=$2 ACME_CHECK_PROGRAM=$program /bin/sh -c :
}

# The arguments are the library, the record file, our mount points, the action and its first argument.
__acme_enter() {
  # A container within this one would inherit our mounts.
  for __acme_name in APPTAINER_BIND SINGULARITY_BIND; do
    __acme_get "$__acme_name"
    case $__acme_value in "$3"*)
      __acme_value=${__acme_value#"$3"}
      export "$__acme_name=${__acme_value#,}"
      ;;
    esac
  done
  __acme_get LD_PRELOAD
  # The second is for an image without libdl; see `observer-library.ts`.
  for __acme_name in "$1" "$1.without-libdl"; do
    __acme_rest=${__acme_value:+$__acme_value:}$__acme_name
    case $({ __acme_probe "$__acme_rest" "$2" "$4" "$5" || :; } 2>&1) in *observable)
      export LD_PRELOAD="$__acme_rest" ACME_FILE_RECORDS="$2"
      break
      ;;
    esac
  done
  unset __acme_name __acme_value __acme_is_set __acme_rest
}
