import { readFileSync } from 'node:fs'

const launcher = readFileSync(new URL('../bin/proxmox-watchdog', import.meta.url), 'utf8')

/** The flags with which `bin/proxmox-watchdog` starts Node for the daemon. */
export const NODE_FLAGS: readonly string[] = launcher.slice(launcher.indexOf('\nexec ')).match(/--\S+/g) ?? []
