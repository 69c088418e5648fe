import type { NodeCommand } from '../../ports/node-shell.ts'

/**
 * The shell code that every script starts with. Its `refuse` function prints a reason and exits without making changes.
 */
const SCRIPT_PRELUDE = `set -u
LC_ALL=C
PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin"
export LC_ALL PATH
refuse() { echo "refused $1"; exit 3; }
[ "$(id -u)" = 0 ] || refuse 'root privileges are required'
`

const FIND_WATCHDOG_PROCESSES_COMMAND = `find /proc/[0-9]*/fd -maxdepth 1 -lname '/dev/watchdog*' -printf '%h\\n' 2>/dev/null`

/**
 * The scripts that change a node. They are fixed text without external input, and none opens a watchdog device. Each
 * checks its preconditions again immediately before it acts.
 */
export const NODE_COMMAND_SCRIPTS: Readonly<Record<NodeCommand, string>> = {
  'mask-mux': `${SCRIPT_PRELUDE}
systemctl mask watchdog-mux.service >/dev/null 2>&1 || refuse 'systemd could not mask watchdog-mux'
echo done
`,
  // If watchdog-mux receives SIGTERM while no HA service is connected, it performs a "magic close" of the watchdog
  // device, which stops the timer.
  'stop-mux': `${SCRIPT_PRELUDE}
pid=$(systemctl show -p MainPID --value watchdog-mux.service 2>/dev/null)
[ -e /run/watchdog-mux.active ] && refuse 'clients are connected to watchdog-mux: stopping it now would reset the node'
[ "\${pid:-0}" -gt 0 ] || { echo done; exit 0; }
for folder in $(${FIND_WATCHDOG_PROCESSES_COMMAND} | sort -u); do
  [ "$folder" = "/proc/$pid/fd" ] || refuse 'another process holds the watchdog device'
done
for folder in /sys/class/watchdog/*; do
  state=; nowayout=
  { IFS= read -r state <"$folder/state"; } 2>/dev/null
  { IFS= read -r nowayout <"$folder/nowayout"; } 2>/dev/null
  [ "$state" = active ] && [ "$nowayout" != 0 ] && refuse 'the device cannot be stopped once it runs (nowayout): stopping watchdog-mux would reset the node'
done
[ -e /run/watchdog-mux.active ] && refuse 'clients are connected to watchdog-mux: stopping it now would reset the node'
systemctl stop watchdog-mux.service >/dev/null 2>&1 || refuse 'systemd could not stop watchdog-mux'
echo done
`,
  'unload-softdog': `${SCRIPT_PRELUDE}
[ -d /sys/module/softdog ] || { echo done; exit 0; }
[ -z "$(${FIND_WATCHDOG_PROCESSES_COMMAND})" ] || refuse 'a process holds the watchdog device'
modprobe -r softdog >/dev/null 2>&1 || refuse 'softdog could not be unloaded'
echo done
`,
  'unmask-mux': `${SCRIPT_PRELUDE}
systemctl unmask watchdog-mux.service >/dev/null 2>&1 || refuse 'systemd could not unmask watchdog-mux'
echo done
`,
  // A crashed watchdog-mux can leave /run/watchdog-mux.active behind. watchdog-mux cannot start while that path exists,
  // so the script checks for it first.
  'start-mux': `${SCRIPT_PRELUDE}
pid=$(systemctl show -p MainPID --value watchdog-mux.service 2>/dev/null)
[ "\${pid:-0}" -gt 0 ] && { echo done; exit 0; }
[ -e /run/watchdog-mux.active ] && refuse 'a stale /run/watchdog-mux.active keeps watchdog-mux from starting: restart the node'
systemctl start watchdog-mux.service >/dev/null 2>&1 || refuse 'systemd could not start watchdog-mux'
echo done
`,
  // Proxmox itself stops any remaining guests during the shutdown.
  'shut-down': `${SCRIPT_PRELUDE}
systemctl --no-block poweroff >/dev/null 2>&1 || refuse 'systemctl poweroff failed'
echo done
`,
}
