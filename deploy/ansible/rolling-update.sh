#!/bin/sh
# Updates the Proxmox hosts one at a time, without asking. Takes the options of `proxmox-watchdog updates run`.
exec proxmox-watchdog updates run --yes "$@"
