#!/bin/sh
# Updates the Proxmox hosts one at a time, without confirmation. It accepts the options of `proxmox-watchdog updates
# run`.
exec proxmox-watchdog updates run --yes "$@"
