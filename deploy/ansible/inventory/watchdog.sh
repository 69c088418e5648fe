#!/bin/sh
# The guests that the running watchdog sees. PROXMOX_WATCHDOG_CONFIG names a configuration in an unusual place.
exec proxmox-watchdog inventory "$@"
