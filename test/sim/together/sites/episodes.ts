/** The kinds of episode, each with its sentence. `$` stands for the subject and `#` for the duration. */
export const SENTENCES = {
  // Faults of nodes and guests
  hang: '$ hangs',
  panic: 'the kernel of $ panics, and reboots by itself',
  'pveproxy fails': 'pveproxy does not run on $ for # min, while the node and its guests work',
  'pvestatd dies': 'pvestatd crashes on $, and stays dead until the next boot',
  wedge: 'the services of $ hang, while its kernel still responds',
  'card dies': 'the network card of $ hangs',
  'address lost': '$ loses its address for # min, but keeps its guests and its corosync link',
  partition: 'corosync on $ is cut off from the other nodes for # min',
  'board fails': 'the board of $ fails, so that it will not boot again',
  'boot hangs': 'the next boot of $ hangs',
  'guest crashes': '$ crashes, and its owner starts it # min later',
  'guest panics': 'the kernel of $ panics, and its owner restarts it # min later',
  'guest killed': '$ is killed for lack of memory, and nobody starts it',
  'nas reboots': 'the NAS reboots',
  'nas is slow': 'the NAS needs # min for each boot from now on',
  'disk fails': 'a disk of $ fails',
  'disk dies': 'a disk of $ fails, and drops off the bus # min later',
  'ceph fails': 'an OSD becomes full',
  // Faults of the power and the network
  blackout: 'the mains fail for # min',
  'brown-out': 'the voltage sags, and only $ resets',
  'battery runs out': 'the mains fail until # min after the last battery is empty',
  flapping: 'the mains come and go for # min',
  'upsd silent': 'upsd does not respond for # min',
  'strip offline': 'the power devices are off the network for # min',
  'strip restarts': 'the power devices restart, and keep their relays',
  'strip replaced': 'another device takes over the address of each power device',
  'switch fails': 'the watchdog reaches only its power devices for # min',
  'network fails': 'nothing reaches anything for # min, not even corosync',
  'route fails': 'the first watchdog alone cannot reach $ for # min',
  'packet loss': 'a third of the packets are lost for # min',
  'slow answers': 'Proxmox and the power devices reply slowly for # min',
  // Faults of the watchdog
  'database is damaged': 'the watchdog crashes, and its database is damaged',
  'disk is full': 'the disk of the watchdog is full for # min',
  'etcd fails': 'etcd has no majority for # min',
  // Actions of the owner
  shutdown: 'the owner shuts $ down',
  sleep: 'the owner puts $ to sleep, too quickly for its journal to be read',
  'guest shutdown': 'the owner shuts $ down in Proxmox',
  'guest poweroff': 'the owner runs `poweroff` inside $',
  'guest restored': 'the owner restores a backup of $ under a new ID on another node, and starts it',
  'guest paused': 'the owner pauses $ in Proxmox',
  'start cancelled': 'the owner cancels the next start of $, if it comes within # min',
  'memory given away': 'the owner shuts postgres down, and lets minecraft use its memory',
  'guests masked': 'the owner masks pve-guests for the next boot of $',
  'bulk start stopped': 'the owner stops the bulk start of $, if that boots within # min',
  'switch off': 'the owner shuts $ down if it runs, and turns its outlet off at the strip',
  button: 'the owner presses the power button of each node that is off',
  firmware: 'the owner puts $ into maintenance, and flashes its firmware for # min',
  'firmware setup': 'the owner reboots $ into its firmware setup for # min, without maintenance',
  fsck: 'the owner reboots $, and sits at an fsck prompt for # min',
  reboot: 'the owner reboots $',
  maintenance: 'the owner puts $ into maintenance for # min',
  drain: 'the owner drains $, reboots it, and ends its maintenance after # min',
  'drain and bad boot': 'the owner drains $, reboots it, and ends its maintenance during a boot that hangs',
  backup: 'a guest on $ is backed up for # min',
  pause: 'the owner pauses the watchdog for # min',
  resume: 'the owner runs `resume`',
  update: 'the owner starts an update of all nodes',
  reload: 'the owner reloads the watchdog',
  restart: 'the owner restarts the watchdog',
  'stop watchdog': 'the owner stops the watchdog for # min',
} as const

export type EventKind = keyof typeof SENTENCES
export type Episode = readonly [minute: number, kind: EventKind, subject?: string, minutes?: number]

export function describeEpisode([, kind, subject = '', minutes]: Episode): string {
  return SENTENCES[kind].replace('$', subject).replace('#', `${minutes}`)
}
