# shellcheck shell=sh
# Reads and checks /etc/default/proxmox-watchdog-node.

SETTINGS=/etc/default/$NAME

read_settings() {
  . "$LIB/defaults"
  # shellcheck source=/dev/null
  [ ! -e "$SETTINGS" ] || . "$SETTINGS"
}

# Prints the first problem and fails. In a subshell, since a syntax error ends the shell that reads it.
check_settings() (
  complaint=$(read_settings 2>&1) || complaint=${complaint:-$SETTINGS cannot be read.}
  [ -z "$complaint" ] || { echo "${complaint#"$0": }" | head -n 1; exit 1; }
  read_settings
  [ ! -e "$SETTINGS" ] || awk -F = '
    FNR == NR { known[$1] }
    /^[A-Za-z_]+=/ && !($1 in known) { print FILENAME ": there is no setting " $1 "."; exit 1 }
  ' "$LIB/defaults" "$SETTINGS" || exit 1
  number GATE_INTERVAL "$GATE_INTERVAL" 1 60
  number GATE_TIMEOUT "$GATE_TIMEOUT" 1 3600
  number RESCUE_GRACE "$RESCUE_GRACE" 0 600
  number RESCUE_DHCP_GRACE "$RESCUE_DHCP_GRACE" 0 600
  number RESCUE_INTERVAL "$RESCUE_INTERVAL" 60 86400
  number NETCONSOLE_PORT "$NETCONSOLE_PORT" 1 65535
  case $NETWORK_RESCUE in yes | no | dry-run) ;; *) expected NETWORK_RESCUE 'yes, no or dry-run' ;; esac
  case $PIN_INTERFACES in yes | no) ;; *) expected PIN_INTERFACES 'yes or no' ;; esac
  case $WITNESSES in yes | no) ;; *) expected WITNESSES 'yes or no' ;; esac
  case $NETCONSOLE_ADDRESS in *[!0-9a-fA-F.:]*) expected NETCONSOLE_ADDRESS 'an IP address' ;; esac
  case $TEXTFILE_DIRECTORY in /*) ;; *) expected TEXTFILE_DIRECTORY 'an absolute path' ;; esac
  case "$GATE_URLS $GATE_TRUENAS" in *@*) expected 'GATE_URLS and GATE_TRUENAS' 'without a login: 401 counts as ready' ;; esac
  set -f
  for url in $GATE_URLS; do
    case $url in http://?* | https://?*) ;; *) expected GATE_URLS 'a list of http:// or https:// URLs' ;; esac
  done
  for port in $GATE_PORTS; do
    case $port in ?*:*) number 'each port in GATE_PORTS' "${port##*:}" 1 65535 ;; *) expected GATE_PORTS 'a list of HOST:PORT' ;; esac
  done
)

# NAME VALUE MIN MAX. The shell would read a leading zero as octal.
number() {
  case $2 in
    '' | *[!0-9]* | 0?* | ???????*) ;;
    *) [ "$2" -ge "$3" ] && [ "$2" -le "$4" ] && return ;;
  esac
  expected "$1" "a whole number from $3 to $4"
}

expected() {
  echo "$SETTINGS: $1 must be $2."
  exit 1
}
