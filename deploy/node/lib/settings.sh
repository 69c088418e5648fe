# shellcheck shell=sh
# Reads and checks /etc/default/proxmox-watchdog-node.

SETTINGS=/etc/default/$NAME

read_settings() {
  . "$LIB/defaults"
  [ ! -e "$SETTINGS" ] || eval "$(settings_text)"
  GATE_STORAGES=$(normalise_list "$GATE_STORAGES")
  GATE_TRUENAS=$(normalise_list "$GATE_TRUENAS")
  GATE_PORTS=$(normalise_list "$GATE_PORTS")
  RESCUE_IGNORE=$(normalise_list "$RESCUE_IGNORE")
  CARD_PEERS=$(normalise_list "$CARD_PEERS")
  OFFLOADS_OFF=$(normalise_list "$OFFLOADS_OFF")
  # A URL may contain commas, so only a comma at the end of a URL is treated as a separator.
  [ -z "$GATE_URLS" ] || GATE_URLS=$(printf '%s ' "$GATE_URLS" | tr '\t\n' '  ' | sed -E 's#[,;]+( |https?://)# \1#g; s/ +/ /g; s/^ | $//g')
}

# Prints the file without the byte order mark and the line endings that editors on other systems write.
settings_text() {
  sed '1s/^\xef\xbb\xbf//; s/\r*$//; s/\r/\n/g' "$SETTINGS"
}

# Prints the list $1 with single spaces in place of commas, semicolons, tabs and line breaks.
normalise_list() {
  [ -z "$1" ] || printf '%s' "$1" | tr -s ',;\t\n ' ' ' | sed 's/^ //; s/ $//'
}

# Rejects assignments that the shell would interpret in a surprising way, before any of them is evaluated.
# The messages do not quote values, since a URL may hold a secret.
check_assignments() {
  settings_text | awk -v file="$SETTINGS" -v single="'" '
    function refuse(problem) { print file ", line " first ": " problem "."; exit 1 }
    function needs_quotes(cause) { refuse("the value of " name " has " cause "; put the whole value in single quotes") }
    # Scans a value to its end. `quote` and `continued` carry over to the next line.
    function scan(text,    at, char, rest) {
      continued = 0
      for (at = 1; at <= length(text); at++) {
        char = substr(text, at, 1); rest = substr(text, at + 1)
        if ((char rest) ~ /^(\342\200|\302[\240\253\264\273])/)
          refuse(name " has a typographic quote, dash or space; type it again in a plain text editor")
        if (quote == single) { if (char == quote) quote = "" }
        else if (char == "\\") { continued = rest == ""; at++ }
        else if (char == "`" || (char == "$" && rest ~ /^\(/)) { quote = ""; return }
        else if (char == "$" && match(rest, /^[A-Za-z0-9_]+/)) {
          if (!(substr(rest, 1, RLENGTH) in assigned)) needs_quotes("a $ that does not refer to a setting")
        }
        else if (quote != "") { if (char == quote) quote = "" }
        else if (char == single || char == "\"") quote = char
        else if ((char rest) ~ /^[ \t]*(;+[ \t]*)?$|^;*[ \t]+#|^[ \t]*;[ \t]*(;|fi|else|esac)([ \t]|$)/) return
        else if ((char rest) ~ /^[ \t;]+[A-Z_]+=/ && begin(substr(text, at))) return
        else if (char ~ /[ \t]/) needs_quotes("a space outside quotes")
        else if (char ~ /[&|;<>()]/) needs_quotes("an unquoted " char)
      }
    }
    function begin(text) {
      sub(/^[ \t;]*((export|readonly)[ \t]+)?/, "", text)
      if (text ~ /^(set[ \t]+|\$)[A-Za-z_]+[ \t]*=/) refuse("write NAME=VALUE, with nothing before the name")
      if (!match(text, /^[A-Za-z_][A-Za-z0-9_-]*/)) return 0
      name = substr(text, 1, RLENGTH); text = substr(text, RLENGTH + 1)
      if (text !~ /^=/) {
        if (text ~ /^[ \t]*(\+?=|:)/ || (name in shipped && text != "")) refuse("write " name "=VALUE, without spaces around the =")
        return 0
      }
      # A user-defined variable is allowed if the file refers to it.
      if (!(name in shipped) && whole !~ "[$][{]?" name "[^A-Za-z0-9_]") refuse("there is no setting " name)
      assigned[name]
      scan(substr(text, 2))
      return 1
    }
    # If a setting appears twice, the later line wins. Reject the repeat if it would discard a list, or reset a custom
    # value to the default.
    function check_repeat(line,    key) {
      key = line; sub(/=.*/, "", key)
      if (!(key in shipped)) return
      if (key in earlier && earlier[key] != line && earlier[key] != shipped[key] && line !~ "[$][{]?" key &&
        (line == shipped[key] || key ~ /^GATE_(STORAGES|URLS|TRUENAS|PORTS)$|^(RESCUE_IGNORE|CARD_PEERS|OFFLOADS_OFF)$/))
        refuse(key " is set twice, and the first value would be lost; keep one line")
      earlier[key] = line
    }
    FNR == NR { if (match($0, /^[A-Z_]+=/)) { name = substr($0, 1, RLENGTH - 1); shipped[name] = $0; assigned[name] }; next }
    { lines[++count] = $0; if ($0 !~ /^[ \t]*#/) whole = whole $0 "\n" }
    END {
      for (row = 1; row <= count; row++) {
        if (quote != "" || continued) { scan(lines[row]); continue }
        first = row
        if (begin(lines[row])) check_repeat(lines[row])
      }
      if (quote != "") refuse("Syntax error: a quote in or before " name " is not closed")
    }
  ' "$LIB/defaults" -
}

# Prints the first problem and fails. It runs in a subshell, because a syntax error terminates the shell that reads it.
check_settings() (
  if [ -e "$SETTINGS" ]; then
    if [ ! -f "$SETTINGS" ] || [ ! -r "$SETTINGS" ]; then echo "$SETTINGS cannot be read."; exit 1; fi
    [ "$(tr -cd '\000' <"$SETTINGS" | wc -c)" = 0 ] || expected 'the encoding' 'UTF-8, not UTF-16 (Unicode on Windows)'
    check_assignments || exit 1
  fi
  complaint=$(read_settings 2>&1) || complaint=${complaint:-it cannot be read.}
  [ -z "$complaint" ] || { printf '%s: %s\n' "$SETTINGS" "${complaint#*eval: }" | head -n 1; exit 1; }
  read_settings
  case $GATE_STORAGES in *[!A-Za-z0-9._\ -]*) expected GATE_STORAGES 'a list of storage names' ;; esac
  case $RESCUE_IGNORE in *[!A-Za-z0-9._:\ -]*) expected RESCUE_IGNORE 'a list of interface names' ;; esac
  case $OFFLOADS_OFF in *[!A-Za-z0-9._\ -]*) expected OFFLOADS_OFF 'a list of ports or drivers' ;; esac
  case $CARD_PEERS in *[!0-9a-fA-F.:\ ]*) expected CARD_PEERS 'a list of IP addresses' ;; esac
  case $GATE_TRUENAS in *[!]A-Za-z0-9._:/@%[\ -]*) expected GATE_TRUENAS 'a list of addresses' ;; esac
  case $GATE_PORTS in *[!]A-Za-z0-9._:%[\ -]*) expected GATE_PORTS 'a list of HOST:PORT' ;; esac
  number GATE_INTERVAL "$GATE_INTERVAL" 1 60
  number GATE_TIMEOUT "$GATE_TIMEOUT" 1 3600
  number RESCUE_GRACE "$RESCUE_GRACE" 0 600
  number RESCUE_DHCP_GRACE "$RESCUE_DHCP_GRACE" 0 600
  number RESCUE_INTERVAL "$RESCUE_INTERVAL" 60 86400
  number CARD_RESET_LIMIT "$CARD_RESET_LIMIT" 1 20
  number NETCONSOLE_PORT "$NETCONSOLE_PORT" 1 65535
  case $NETWORK_RESCUE in yes | no | dry-run) ;; *) expected NETWORK_RESCUE 'yes, no or dry-run' ;; esac
  case $CARD_RESET in yes | no | dry-run) ;; *) expected CARD_RESET 'yes, no or dry-run' ;; esac
  case $SERVICE_RETRY in yes | no | dry-run) ;; *) expected SERVICE_RETRY 'yes, no or dry-run' ;; esac
  case $PANIC_REBOOT in yes | no | dry-run) ;; *) expected PANIC_REBOOT 'yes, no or dry-run' ;; esac
  case $PIN_INTERFACES in yes | no) ;; *) expected PIN_INTERFACES 'yes or no' ;; esac
  case $WITNESSES in yes | no) ;; *) expected WITNESSES 'yes or no' ;; esac
  case $NETCONSOLE_ADDRESS in *[!0-9a-fA-F.:]*) expected NETCONSOLE_ADDRESS 'an IP address' ;; esac
  case $TEXTFILE_DIRECTORY in /*) ;; *) expected TEXTFILE_DIRECTORY 'an absolute path' ;; esac
  case "$GATE_URLS $GATE_TRUENAS" in *@*) expected 'GATE_URLS and GATE_TRUENAS' 'specified without credentials (HTTP 401 is treated as ready)' ;; esac
  set -f
  for url in $GATE_URLS; do
    case $url in http://?* | https://?*) ;; *) expected GATE_URLS 'a list of http:// or https:// URLs' ;; esac
  done
  for port in $GATE_PORTS; do
    case $port in ?*:*) number 'each port in GATE_PORTS' "${port##*:}" 1 65535 ;; *) expected GATE_PORTS 'a list of HOST:PORT' ;; esac
  done
)

# Validates a number, given NAME VALUE MIN MAX. A leading zero is rejected because the shell would read it as octal.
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
