# shellcheck shell=sh
# Parses interfaces(5). It avoids ifquery, which would start Python for each check and may be missing on Proxmox VE 7.

# Prints the path of the file and of the files that it includes, to a depth of four. It sets `interfaces_patterns` to the
# patterns that it has expanded, which may match further files later.
interfaces_files() {
  interfaces_patterns=/etc/network/interfaces
  included_files /etc/network/interfaces 0
}

# The arguments are FILE DEPTH.
included_files() {
  if [ ! -f "$1" ] || [ "$2" -gt 4 ]; then return 0; fi
  printf '%s\n' "$1"
  while read -r keyword pattern _ || [ -n "$keyword" ]; do
    case $keyword in source) ;; source-directory) pattern="$pattern/*" ;; *) continue ;; esac
    case $pattern in /*) ;; *) pattern=${1%/*}/$pattern ;; esac
    interfaces_patterns="$interfaces_patterns $pattern"
    for included in $pattern; do included_files "$included" $(($2 + 1)); done
  done <"$1"
}

interfaces_text() {
  interfaces_files | xargs -r -d '\n' awk 1
}

# Prints one line for each address family of each interface that comes up at boot:
# NAME 4|6 dhcp|ADDRESS[,ADDRESS...] GATEWAY|- METRIC
configured_addresses() {
  interfaces_text | awk '
    function family(address) { return address ~ /:/ ? 6 : 4 }
    function end_stanza(  i, key) {
      for (i = 1; i <= found; i++) {
        key = name " " family(address[i])
        if (address[i] !~ /\// && mask != "") address[i] = address[i] "/" mask
        list[key] = list[key] "," address[i]
      }
      found = 0; mask = ""
    }
    $1 == "auto" || $1 == "allow-auto" { for (i = 2; i <= NF; i++) automatic[$i] }
    $1 == "iface" { end_stanza(); name = $2; if ($4 == "dhcp") dhcp[name " " ($3 == "inet6" ? 6 : 4)] }
    $1 == "address" && $2 ~ /^[0-9a-fA-F.:\/]+$/ && $2 !~ /^([fF][eE]80:|0\.0\.0\.0)/ { address[++found] = $2 }
    $1 == "netmask" { mask = $2 }
    $1 == "gateway" { gateway[name " " family($2)] = $2 }
    $1 == "metric" { metric[name] = $2 }
    # An interface in a VRF is skipped, because it has a separate routing table and is managed by SDN.
    $1 == "vrf" { in_vrf[name] }
    END {
      end_stanza()
      for (key in dhcp) list[key] = ",dhcp"
      for (key in list) {
        split(key, part, " ")
        if (part[1] in automatic && !(part[1] in in_vrf))
          print key, substr(list[key], 2), (key in gateway ? gateway[key] : "-"), metric[part[1]] + 0
      }
    }' | sort
}

# Prints the value of the option $2 of the interface $1.
interface_option() {
  interfaces_text | awk -v name="$1" -v option="$2" '
    $1 == "iface" { inside = $2 == name }
    { gsub(/_/, "-", $1) }
    inside && $1 == option { print $2 }'
}
