import { readFileSync } from 'node:fs'

/** Returns the MAC addresses in the kernel's ARP table, by IP address. */
export function readArpTable(): ReadonlyMap<string, string> {
  try {
    return parseArpTable(readFileSync('/proc/net/arp', 'utf8'))
  } catch {
    return new Map()
  }
}

/** Parses /proc/net/arp. An entry is complete if its flags contain 0x2 (ATF_COM in linux/if_arp.h). */
export function parseArpTable(text: string): ReadonlyMap<string, string> {
  const rows = text.split('\n').map((line) => line.split(/\s+/))
  return new Map(rows.flatMap(([ip = '', , flags, mac = '']) => (Number(flags) & 0x2 ? [[ip, mac] as const] : [])))
}
