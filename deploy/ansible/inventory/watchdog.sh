#!/bin/sh
# Lists the guests known to the running watchdog. Set PROXMOX_WATCHDOG_CONFIG if its configuration is not in the default
# location.
exec proxmox-watchdog inventory "$@"
