import type { Finding } from './findings.ts'
import { drawStory, type Story } from './story.ts'

/** `broke` is the gravest kind of finding that the story guards against. It decides whether CI plays the story. */
type FixedStory = Story & { readonly broke: Finding['kind'] }

/** Stories that once broke a rule. Each must end without a finding, except for known failures. */
export const FIXED_STORIES: Readonly<Record<string, FixedStory>> = {
  'the plan does not start a node that its owner shut down just before the power failure': {
    broke: 'started against its owner',
    site: { upses: 'one', timing: 'clock', outlets: 'unmetered' },
    episodes: [
      [0, 'shutdown', 'pve1'],
      [0.25, 'blackout', '', 7],
    ],
  },
  'a node that the plan has shut down in its maintenance does not stay off in silence if that ends on battery': {
    broke: 'not rung',
    site: { upses: 'one', outlets: 'none' },
    episodes: [
      [0, 'maintenance', 'pve3', 15],
      [1, 'blackout', '', 20],
    ],
  },
  'a node that the plan has shut down in its maintenance does not stay off in silence if that ends later': {
    broke: 'not rung',
    site: { nodes: '1', upses: 'one', timing: 'clock' },
    episodes: [
      [0, 'maintenance', 'pve1', 30],
      [1, 'blackout', '', 17],
    ],
  },
  'a firmware update is not cut, and its owner is woken': {
    broke: 'cut in its firmware',
    site: { nodes: '1' },
    episodes: [[0.2, 'firmware update', 'pve1', 25]],
  },
  'a slow boot that has been measured is not cut after a panic, also without a meter': {
    broke: 'cut while booting',
    site: { nodes: '1', outlets: 'unmetered', bootSeconds: '240' },
    episodes: [
      [0.2, 'reboot', 'pve1'],
      [14, 'panic', 'pve1'],
    ],
  },
  'no power cycle is promised, and the owner is warned, if the watchdog’s node would reset itself first': {
    broke: 'cycle promised',
    site: { ha: 'yes', storage: 'nas', watchdog: 'guest', on: { watchdog: 'pve3' } },
    episodes: [
      [0, 'shutdown', 'pve2'],
      [27, 'hang', 'pve1'],
    ],
  },
  'while one node waits for its power cycle, the risks say that a second failure would not be recovered': {
    broke: 'blocked in silence',
    site: { watchdog: 'pair' },
    episodes: [
      [0.2, 'hang', 'pve1'],
      [8.35, 'hang', 'pve2'],
    ],
  },
  'as soon as Ceph reports an error, the risks say that a hung node would not be recovered': {
    broke: 'blocked in silence',
    site: { storage: 'ceph 3/2' },
    episodes: [
      [0.214, 'ceph fails'],
      [3.088, 'hang', 'pve3'],
    ],
  },
  'a shutdown belongs to the owner although its journal line is read on battery': {
    broke: 'started against its owner',
    site: { version: '8.4', ha: 'yes', upses: 'one', timing: 'clock' },
    episodes: [
      [0, 'shutdown', 'pve1'],
      [0.25, 'blackout', '', 2],
    ],
  },
  'a node that its owner shuts down right after an update has rebooted it is left off': {
    broke: 'started against its owner',
    site: { nodes: '2', qdevice: 'outside', outlets: 'unmetered' },
    episodes: [
      [0.14, 'update'],
      [2.99, 'shutdown', 'pve1'],
    ],
  },
  'the owner is told of a damaged database while the name server is down': {
    broke: 'not reported',
    site: { nameServer: 'guest' },
    episodes: [
      [0, 'guest crashes', 'pihole', 30],
      [1, 'database is damaged'],
    ],
  },
  'a node that its owner shut down is left off by the instance that takes over': {
    broke: 'started against its owner',
    site: { watchdog: 'pair', outlets: 'unmetered' },
    episodes: [
      [0, 'shutdown', 'pve3'],
      [3, 'guest crashes', 'dogbox', 8],
    ],
  },
  'a node that its owner has just started is not cut as soon as the hub of its outlet is back': {
    broke: 'cut while booting',
    site: { upses: 'one', timing: 'clock', outlets: 'unmetered', hub: 'guest', bootSeconds: '590' },
    episodes: [
      [0, 'blackout', '', 17],
      [46, 'button'],
    ],
  },
  'an update does not reboot a node that a Ceph pool needs': {
    broke: 'storage stopped',
    site: { storage: 'ceph 2/2' },
    episodes: [[0, 'update']],
  },
  'the plan keeps the watchdog’s container on a node of the first stage': {
    broke: 'cut itself',
    site: { upses: 'one', timing: 'clock', watchdog: 'guest', ha: 'yes', upsSetUp: 'later', on: { watchdog: 'pve3' } },
    episodes: [[0, 'blackout', '', 30]],
  },
  'the plan starts the other nodes while the router’s guest still waits for quorum': {
    broke: 'not restored',
    site: { upses: 'one', timing: 'clock', router: 'guest', outlets: 'unmetered', on: { router: 'pve2' } },
    episodes: [[0, 'blackout', '', 20]],
  },
  'a post names the hub’s node if it hangs on battery just after the plan has rung': {
    broke: 'not reported',
    site: { upses: 'one', timing: 'clock', hub: 'guest', on: { hub: 'pve2' } },
    episodes: [
      [0, 'blackout', '', 17],
      [6.4, 'hang', 'pve2'],
    ],
  },
  'a hub that an update shuts down is not called critical': {
    broke: 'called critical',
    site: { hub: 'guest', on: { hub: 'pve3' } },
    episodes: [[0, 'update']],
  },
  'a guest without "start at boot" that went down with its node is named, also when the node is back': {
    broke: 'consequence not named',
    site: {},
    episodes: [[0, 'hang', 'pve3']],
  },
  'an HA guest on a local disk is neither promised to be moved nor called moved': {
    broke: 'untrue',
    site: { ha: 'yes', bootSeconds: '360' },
    episodes: [[0, 'hang', 'pve3']],
  },
  'a guest that was lost together with the watchdog is named after their node has been restarted': {
    broke: 'not reported',
    site: { nodes: '1', watchdog: 'guest' },
    episodes: [[0, 'hang', 'pve1']],
  },
  'the last running node is not called down after its owner has shut it down': {
    broke: 'called critical',
    site: { nodes: '1' },
    episodes: [[0, 'shutdown', 'pve1']],
  },
  'the last running node is not power-cycled after such a shutdown, although it has no meter': {
    broke: 'started against its owner',
    site: { nodes: '1', outlets: 'unmetered' },
    episodes: [[0, 'shutdown', 'pve1']],
  },
  'a guest that a blackout left off is named although Proxmox has forgotten its name': {
    broke: 'not reported',
    site: {},
    episodes: [[0, 'blackout', '', 7]],
  },
  'a late message does not ask the owner to restart a host that is already booting': {
    broke: 'unclear',
    site: {
      version: '7.4',
      ha: 'yes',
      storage: 'ceph 2/1',
      router: 'guest',
      outlets: 'unmetered',
      firmware: 'stays off',
      wakeOnLan: 'forgotten',
      bootSeconds: '120',
      on: { router: 'pve2' },
    },
    episodes: [
      [0, 'update'],
      [5, 'reload'],
      [5.25, 'blackout', '', 0.2],
    ],
  },
  'a guest is named although the database was lost while its node was down': {
    broke: 'not reported',
    site: { outlets: 'unmetered' },
    episodes: [
      [0, 'hang', 'pve3'],
      [0.25, 'database is damaged'],
    ],
  },
  'a node is not called down by a watchdog that has not probed it since its own restart': {
    broke: 'untrue',
    site: {
      version: '8.4',
      ha: 'yes',
      storage: 'nas guest',
      watchdog: 'guest',
      upses: 'one',
      timing: 'clock',
      battery: 'small',
      upsd: 'node',
      bootSeconds: '590',
      on: { nas: 'pve3' },
    },
    episodes: [
      [10, 'hang', 'pve2'],
      [20, 'blackout', '', 2],
    ],
  },
  'a guest is named although the outage of its node is noticed only after the node has booted': {
    broke: 'not reported',
    site: { version: '8.4', ha: 'yes', subnets: 'all nodes apart', bootSeconds: '120' },
    episodes: [[0, 'blackout', '', 10]],
  },
  'a single host is not cut while it boots after a blackout that only the on-time of its outlet shows': {
    broke: 'cut while booting',
    site: { nodes: '1', watchdog: 'laptop', outlets: 'unmetered', bootSeconds: '590' },
    episodes: [[0, 'blackout', '', 0.2]],
  },
  'a new leader repeats what a stopped update needs from the owner': {
    broke: 'not restored',
    site: {
      nodes: '1',
      version: '8.4',
      storage: 'nas',
      watchdog: 'pair',
      router: 'guest',
      upses: 'one',
      timing: 'clock',
      upsd: 'guest',
    },
    episodes: [
      [0, 'update'],
      [5, 'fsck', 'pve1', 60],
      [8, 'pause', '', 45],
      [10, 'database is damaged'],
      [25, 'shutdown', 'pve1'],
    ],
  },
  'guests that started during a short return of mains are stopped again before their Ceph': {
    broke: 'storage stopped',
    site: { storage: 'ceph 3/2', upses: 'one', timing: 'clock', battery: 'small', outlets: 'none' },
    episodes: [
      [0, 'blackout', '', 45],
      [50, 'blackout', '', 10],
    ],
  },
  'the owner is told when the database of one instance of a pair is damaged': {
    broke: 'not reported',
    site: { watchdog: 'pair' },
    episodes: [[0, 'database is damaged']],
  },
  'a node that its owner shuts down seconds after the plan has started it stays off': {
    broke: 'started against its owner',
    site: { nodes: '4', version: '8.4', router: 'guest', upses: 'one', timing: 'clock', on: { router: 'pve3' } },
    episodes: [
      [2, 'blackout', '', 17],
      [7, 'restart'],
      [14, 'hang', 'pve2'],
      [29, 'shutdown', 'pve3'],
    ],
  },
  'a hung node without a meter is not cut when its owner, who was asked to, resets it along with another node': {
    broke: 'cut while booting',
    site: {
      nodes: '2',
      qdevice: 'outside',
      outlets: 'unmetered',
      firmware: 'stays off',
      wakeOnLan: 'forgotten',
      bootSeconds: '120',
    },
    episodes: [
      [0, 'firmware', 'pve1', 60],
      [5, 'hang', 'pve2'],
      [18, 'hang', 'pve1'],
    ],
  },
  'the plan does not cut a node without a meter again after it has asked the owner to press its button': {
    broke: 'cut while booting',
    site: {
      nodes: '1',
      version: '8.4',
      nameServer: 'guest',
      upses: 'one',
      timing: 'clock',
      battery: 'small',
      outlets: 'unmetered',
      firmware: 'stays off',
      wakeOnLan: 'forgotten',
      bootSeconds: '360',
      timer: 'proved',
    },
    episodes: [
      [0, 'board fails', 'pve1'],
      [1, 'blackout', '', 45],
      [11, 'board fails', 'pve1'],
      [11.25, 'hang', 'pve1'],
    ],
  },
  'the guests of a node behind a failed router are not called down while the other nodes still see it': {
    broke: 'untrue',
    site: {
      nodes: '2',
      version: '8.4',
      qdevice: 'node',
      watchdog: 'guest',
      router: 'guest',
      nameServer: 'guest',
      subnets: 'one node apart',
      upses: 'one',
      timing: 'clock',
      upsSetUp: 'later',
      firmware: 'stays off',
      wakeOnLan: 'forgotten',
      bootSeconds: '240',
      on: { watchdog: 'pve2', router: 'pve2' },
    },
    episodes: [
      [0, 'update'],
      [5, 'blackout', '', 2],
      [8, 'guest panics', 'opnsense', 30],
      [18, 'blackout', '', 10],
    ],
  },
  'a node that hangs after its owner has started it, while the plan waits for stable mains, is recovered': {
    broke: 'not recovered',
    site: { nodes: '4', upses: 'one', timing: 'clock', battery: 'too small', upsd: 'guest', bootSeconds: '30' },
    episodes: [
      [0, 'blackout', '', 17],
      [25, 'button'],
      [27, 'hang', 'pve3'],
    ],
  },
  'neither a node nor its guests are called down while the watchdog is cut off from all nodes': {
    broke: 'untrue',
    site: {
      nodes: '2',
      qdevice: 'outside',
      router: 'guest',
      subnets: 'all nodes apart',
      upses: 'one',
      timing: 'clock',
    },
    episodes: [
      [0, 'hang', 'pve1'],
      [10, 'maintenance', 'pve1', 45],
      [15, 'blackout', '', 2],
    ],
  },
  'a reboot is reported although the watchdog, which went down with the node, is back only an hour later': {
    broke: 'not reported',
    site: { nodes: '2', ha: 'yes', qdevice: 'guest', watchdog: 'guest', on: { watchdog: 'pve2' } },
    episodes: [
      [0, 'shutdown', 'pve1'],
      [70, 'restart'],
    ],
  },
  'a node behind a router whose own node has failed is not called down': {
    broke: 'untrue',
    site: {
      nodes: '4',
      version: '8.4',
      ha: 'yes',
      storage: 'ceph 2/2',
      watchdog: 'laptop',
      router: 'guest',
      nameServer: 'guest',
      subnets: 'one node apart',
      upses: 'one',
      timing: 'clock',
      outlets: 'unmetered',
      firmware: 'stays off',
      wakeOnLan: 'forgotten',
      bootSeconds: '120',
      on: { router: 'pve2', nameServer: 'pve2' },
    },
    episodes: [
      [0, 'hang', 'pve3'],
      [5, 'blackout', '', 10],
      [20, 'fsck', 'pve2', 8],
      [22, 'hang', 'pve2'],
      [22.25, 'firmware', 'pve2', 20],
      [47.25, 'fsck', 'pve1', 8],
    ],
  },
  'a guest that crashed just before its storage failed is named': {
    broke: 'not reported',
    site: { storage: 'nas guest', on: { nas: 'pve2' } },
    episodes: [
      [0, 'guest crashes', 'webshop', 30],
      [0.25, 'fsck', 'pve2', 45],
    ],
  },
  'nodes behind a router that is in maintenance are called neither down nor dead': {
    broke: 'untrue',
    site: {
      version: '8.4',
      ha: 'yes',
      storage: 'nas',
      watchdog: 'guest',
      router: 'guest',
      subnets: 'all nodes apart',
      bootSeconds: '360',
      on: { watchdog: 'pve2' },
    },
    episodes: [
      [0, 'firmware', 'pve1', 30],
      [25, 'update'],
      [50, 'database is damaged'],
      [51, 'update'],
      [61, 'reload'],
      [71, 'hang', 'pve2'],
    ],
  },
  'the end of a power failure notifies of a guest that was lost just before it began': {
    broke: 'not reported',
    site: {
      nodes: '2',
      qdevice: 'outside',
      storage: 'nas guest',
      watchdog: 'laptop',
      router: 'guest',
      nameServer: 'guest',
      upses: 'one',
      timing: 'clock',
      battery: 'small',
      upsd: 'guest',
      on: { nameServer: 'pve2', nas: 'pve2' },
    },
    episodes: [
      [0, 'hang', 'pve2'],
      [0.25, 'blackout', '', 10],
      [25.25, 'guest crashes', 'nutsrv', 20],
    ],
  },
  'the last running node is recovered while the other one is shut down': {
    broke: 'not recovered',
    site: { nodes: '2', qdevice: 'outside' },
    episodes: [
      [0, 'shutdown', 'pve2'],
      [7, 'hang', 'pve1'],
    ],
  },
  'the last running node is not cut while it boots after it has fenced itself': {
    broke: 'cut while booting',
    site: { nodes: '2', ha: 'yes', storage: 'nas', bootSeconds: '360' },
    episodes: [[0, 'shutdown', 'pve1']],
  },
  'the HA maintenance of a drain that has ended does not hold a hung node': {
    broke: 'not recovered',
    site: { storage: 'nas', ha: 'yes' },
    episodes: [[0, 'drain and bad boot', 'pve3']],
  },
  'the title of an ending does not say that a guest is down': {
    broke: 'untrue',
    site: { upses: 'two', timing: 'clock', battery: 'small', outlets: 'unmetered', bootSeconds: '30' },
    episodes: [
      [0, 'disk fails', 'pve3'],
      [1, 'guest crashes', 'webshop', 8],
      [4, 'blackout', '', 7],
      [29, 'database is damaged'],
    ],
  },
  'a node is not called shut down before its first probe after a blackout': {
    broke: 'untrue',
    site: {
      ha: 'yes',
      watchdog: 'guest',
      router: 'guest',
      upses: 'two',
      timing: 'clock',
      battery: 'small',
      timer: 'fragile',
      on: { router: 'pve2' },
    },
    episodes: [
      [0, 'restart'],
      [1, 'disk fails', 'pve2'],
      [8, 'disk dies', 'pve3', 20],
      [15, 'hang', 'pve2'],
      [15.25, 'blackout', '', 45],
    ],
  },
  'a guest that was started while the watchdog was down is not called down': {
    broke: 'untrue',
    site: {
      nodes: '2',
      qdevice: 'node',
      watchdog: 'guest',
      router: 'guest',
      outlets: 'unmetered',
      on: { qdevice: 'pve2' },
    },
    episodes: [
      [15, 'guest crashes', 'postgres', 45],
      [18, 'hang', 'pve1'],
    ],
  },
  'a node whose boot hangs after the plan has started it is recovered': {
    broke: 'not recovered',
    site: { upses: 'one', timing: 'clock' },
    episodes: [
      [0, 'blackout', '', 9],
      [8, 'boot hangs', 'pve2'],
    ],
  },
  'a node that its owner has shut down, or a guest on it, is not called critical': {
    broke: 'called critical',
    site: { nodes: '2', qdevice: 'outside' },
    episodes: [
      [0, 'shutdown', 'pve2'],
      [7, 'hang', 'pve1'],
    ],
  },
  'no power cycle is announced while no instance can lead': {
    broke: 'untrue',
    site: { watchdog: 'pair' },
    episodes: [
      [0, 'etcd fails', '', 8],
      [3, 'hang', 'pve2'],
    ],
  },
  'a spare that hangs is recovered, although it draws only 6 W': {
    broke: 'not recovered',
    site: { spare: 'yes', watts: '0.5 and 6' },
    episodes: [[0, 'hang', 'pve3']],
  },
  'a node that draws 8 W when off is recovered if it hangs in its boot after a power failure': {
    broke: 'not recovered',
    site: { upses: 'one', timing: 'clock', watts: '8 and 45' },
    episodes: [
      [0, 'boot hangs', 'pve2'],
      [0, 'blackout', '', 10],
    ],
  },
  'a hung node is recovered while the router’s node stays down, because its peers report it lost': {
    broke: 'not recovered',
    site: { nodes: '5', router: 'guest' },
    episodes: [
      [0, 'shutdown', 'pve1'],
      [5, 'hang', 'pve2'],
    ],
  },
  'without outlets, the owner is warned that nothing can wake the nodes behind a router that is their own guest': {
    broke: 'not restored',
    site: { router: 'guest', subnets: 'all nodes apart', upses: 'one', timing: 'clock', outlets: 'none' },
    episodes: [[0, 'blackout', '', 17]],
  },
  'a node that was shut down is not reported as critical because of a meter that is named after another node': {
    broke: 'called critical',
    site: { mapping: 'swapped, named' },
    episodes: [[0.2, 'shutdown', 'pve2']],
  },
  'a running node behind a router that has stopped is not called down when the router returns': {
    broke: 'untrue',
    site: {
      nodes: '2',
      version: '7.4',
      ha: 'yes',
      qdevice: 'guest',
      watchdog: 'pair',
      router: 'guest',
      subnets: 'one node apart',
      upses: 'one',
      timing: 'clock',
      outlets: 'unmetered',
      bootSeconds: '240',
      primary: 'upsmon',
      on: { watchdog: 'pve2' },
    },
    episodes: [
      [0.273, 'address lost', 'pve2', 12],
      [2.424, 'shutdown', 'pve1'],
      [8.443, 'blackout', '', 25],
    ],
  },
  'a new leader knows that the former one has power-cycled a node': {
    broke: 'untrue',
    site: {
      nodes: '2',
      watchdog: 'pair',
      upses: 'one',
      timing: 'clock',
      battery: 'too small',
      upsd: 'guest',
      bootSeconds: '360',
    },
    episodes: [
      [0.374, 'hang', 'pve2'],
      [4.146, 'flapping', '', 8],
    ],
  },
  'an update does not shut down a guest that may be the watchdog’s own': {
    broke: 'cut itself',
    site: { nodes: '1', watchdog: 'pod' },
    episodes: [[0, 'update']],
  },
  'a watchdog that does not know its node warns that the site may stay off after a power failure': {
    broke: 'not restored',
    site: { nodes: '1', watchdog: 'pod', upses: 'one', timing: 'clock', primary: 'upsmon' },
    episodes: [[0, 'blackout', '', 17]],
  },
  'the owner is warned that the watchdog’s UPS is not turned off by a primary on the other UPS': {
    broke: 'not restored',
    site: {
      nodes: '4',
      ha: 'yes',
      guestStop: 'quickest',
      watchdog: 'guest',
      router: 'guest',
      nameServer: 'guest',
      upses: 'two',
      timing: 'clock',
      upsd: 'node',
      outlets: 'unmetered',
      primary: 'upsmon',
      on: { watchdog: 'pve4', router: 'pve4', nameServer: 'pve3' },
    },
    episodes: [[0.418, 'blackout', '', 17]],
  },
  'nobody is left to post if the watchdog’s own node hangs in its boot after a power failure': {
    broke: 'not restored',
    site: { nodes: '1', watchdog: 'guest', upses: 'one', timing: 'clock', battery: 'too small', bootSeconds: '590' },
    episodes: [
      [0, 'boot hangs', 'pve1'],
      [1, 'blackout', '', 7],
    ],
  },
  'a shutdown that only the peers saw does not get the neighbour on a swapped cable cut': {
    broke: 'cut while healthy',
    site: { mapping: 'swapped', guestStop: 'quickest' },
    episodes: [[0.05, 'shutdown', 'pve3']],
  },
  'a server that draws 14 W when off is started after a shutdown on battery that only its peers saw': {
    broke: 'not started',
    site: { upses: 'one', timing: 'clock', watts: '14 and 90', guestStop: 'quickest' },
    episodes: [
      [0, 'blackout', '', 4],
      [2.05, 'shutdown', 'pve3'],
    ],
  },
  'a spare that sleeps at nearly its idle draw is left asleep': {
    broke: 'started against its owner',
    site: { spare: 'yes', watts: '6.5 and 9' },
    episodes: [[0, 'sleep', 'pve3']],
  },
  'the last node is left off if it was shut down while the watchdog was stopped': {
    broke: 'started against its owner',
    site: { nodes: '2', qdevice: 'outside', outlets: 'unmetered' },
    episodes: [
      [0.083, 'shutdown', 'pve2'],
      [15, 'stop watchdog', '', 5],
      [15.5, 'shutdown', 'pve1'],
    ],
  },
  'a working node whose pveproxy fails after a reboot is called neither dead nor shut down': {
    broke: 'untrue',
    site: {},
    episodes: [
      [0, 'reboot', 'pve2'],
      [0.5, 'pveproxy fails', 'pve2', 40],
    ],
  },
  'a node that hangs after its dead pveproxy has been posted gets a new post': {
    broke: 'not reported',
    site: { nodes: '1', outlets: 'none' },
    episodes: [
      [0.2, 'pveproxy fails', 'pve1', 15],
      [11, 'hang', 'pve1'],
    ],
  },
  'the router keeps running on the node that stays up, so the owner hears of nodes that stay off': {
    broke: 'not reported',
    site: {
      watchdog: 'guest',
      upses: 'one',
      timing: 'clock',
      router: 'guest',
      firmware: 'last state',
      wakeOnLan: 'forgotten',
    },
    episodes: [[0, 'blackout', '', 8]],
  },
  'the owner is told of a reboot that hangs after only the peers saw the node leave': {
    broke: 'not reported',
    site: { guestStop: 'quickest' },
    episodes: [
      [0, 'boot hangs', 'pve3'],
      [0.05, 'reboot', 'pve3'],
    ],
  },
  'the owner is told of a last node that hung while the watchdog was stopped': {
    broke: 'not reported',
    site: { nodes: '2', qdevice: 'outside' },
    episodes: [
      [0.1, 'shutdown', 'pve2'],
      [12, 'stop watchdog', '', 5],
      [13, 'hang', 'pve1'],
    ],
  },
  'a hung node is recovered while the router’s node is wedged, if the other three have lost it': {
    broke: 'not recovered',
    site: { nodes: '5', router: 'guest' },
    episodes: [
      [0.2, 'wedge', 'pve1'],
      [5, 'hang', 'pve3'],
    ],
  },
  'a spare that hangs during packet loss is reported, although its hub cannot rule out a blackout': {
    broke: 'not reported',
    site: { spare: 'yes', hub: 'outside' },
    episodes: [
      [0.5, 'packet loss', '', 18],
      [1.5, 'hang', 'pve3'],
    ],
  },
  'a spare that falls asleep does not get its running neighbour cut if their cables are swapped': {
    broke: 'cut while healthy',
    site: { spare: 'yes', mapping: 'swapped' },
    episodes: [[0.1, 'sleep', 'pve3']],
  },
  'a node that answers ping after a power cycle is not called down while its pveproxy fails': {
    broke: 'untrue',
    site: { nodes: '1', onWedged: 'cycle' },
    episodes: [[0.1, 'pveproxy fails', 'pve1', 25]],
  },
  'a node that has lost its address is not cut through a hub that runs on it': {
    broke: 'cut while healthy',
    site: { nodes: '1', router: 'guest', hub: 'guest' },
    episodes: [[0.2, 'address lost', 'pve1', 12]],
  },
  'a guest without "start at boot" is reported if it is killed for lack of memory': {
    broke: 'not reported',
    site: { nodes: '1' },
    episodes: [[0.2, 'guest killed', 'minecraft']],
  },
  'a guest without "start at boot" is not forgotten if blackouts stop the watchdog again and again': {
    broke: 'not reported',
    site: { version: '8.4', watts: '25 and 140', rescue: 'installed', hub: 'guest' },
    episodes: [
      [0.375, 'packet loss', '', 15],
      [2.762, 'hang', 'pve2'],
      [3.189, 'restart'],
      [9.25, 'flapping', '', 25],
    ],
  },
  'a short silence is not said to have ended with the power cycle of an earlier hang': {
    broke: 'untrue',
    site: {},
    episodes: [
      [0.2, 'hang', 'pve3'],
      [22, 'address lost', 'pve3', 2],
    ],
  },
  'the guest of a silent spare is not said to stay down, because the spare may turn out to have failed': {
    broke: 'untrue',
    site: { nodes: '2', spare: 'yes', outlets: 'unmetered' },
    episodes: [[0.2, 'sleep', 'pve2']],
  },
  'a hung node that the plan has power-cycled is not said to have come back without a power cycle': {
    broke: 'untrue',
    site: {
      nodes: '2',
      qdevice: 'outside',
      watchdog: 'guest',
      upses: 'one',
      timing: 'clock',
      on: { watchdog: 'pve2' },
    },
    episodes: [
      [0.04, 'hang', 'pve1'],
      [1.1, 'blackout', '', 12],
    ],
  },
  'a queued message does not call a node down that came back while the watchdog was stopped': {
    broke: 'untrue',
    site: { nodes: '1', router: 'guest', upses: 'one', timing: 'clock', upsd: 'node', bootSeconds: '360' },
    episodes: [
      [0.056, 'hang', 'pve1'],
      [10.81, 'stop watchdog', '', 15],
    ],
  },
  'an old repair is not announced again when another guest of that failure is refused once more': {
    broke: 'untrue',
    site: {
      version: '8.4',
      ha: 'yes',
      guestStop: 'quickest',
      nameServer: 'guest',
      secondNameServer: 'outside',
      outlets: 'unmetered',
      mapping: 'swapped, named',
      watts: '2 and 25',
      bootSeconds: '120',
      on: { nameServer: 'pve2' },
    },
    episodes: [
      [0.174, 'wedge', 'pve3'],
      [20.561, 'shutdown', 'pve1'],
      [26.619, 'stop watchdog', '', 25],
      [28.547, 'shutdown', 'pve3'],
    ],
  },
  'a summary does not say that a guest was brought back if it has been lost again': {
    broke: 'resolved too early',
    site: {
      nodes: '2',
      ha: 'yes',
      qdevice: 'guest',
      nameServer: 'guest',
      outlets: 'unmetered',
      guestStop: 'quickest',
      bootSeconds: '360',
      on: { nameServer: 'pve2', qdevice: 'pve2' },
    },
    episodes: [
      [0.316, 'blackout', '', 7],
      [14.196, 'hang', 'pve2'],
    ],
  },
  'a single node’s shutdown is remembered if the watchdog restarts while the guests are stopping': {
    broke: 'started against its owner',
    site: { nodes: '1', guestStop: 'slow', outlets: 'unmetered' },
    episodes: [
      [0.1, 'shutdown', 'pve1'],
      [0.5, 'restart'],
    ],
  },
  'a node whose pveproxy did not return from a reboot stays off when its owner then shuts it down': {
    broke: 'started against its owner',
    site: { watts: '32 and 140', bootSeconds: '360' },
    episodes: [
      [0.499, 'reboot', 'pve3'],
      [2, 'pveproxy fails', 'pve3', 25],
      [10.047, 'shutdown', 'pve3'],
    ],
  },
  'a single node that was shut down while the watchdog was stopped stays off': {
    broke: 'started against its owner',
    site: { nodes: '1', watts: '14 and 90' },
    episodes: [
      [0, 'stop watchdog', '', 5],
      [1, 'shutdown', 'pve1'],
    ],
  },
  'an update does not wait for the vote of a QDevice whose guest it has shut down': {
    broke: 'not restored',
    site: { nodes: '4', qdevice: 'guest', on: { qdevice: 'pve2' } },
    episodes: [[0.5, 'update']],
  },
  'a shutdown is not called unfinished if the node draws 6.5 W in standby and 9 W while it runs': {
    broke: 'called critical',
    site: { watts: '6.5 and 9', guestStop: 'slow' },
    episodes: [[0.9, 'shutdown', 'pve3']],
  },
  'a container is not started on the empty mount point of a late share': {
    broke: 'started on an empty mount',
    site: { nodes: '1', bindMount: 'storage' },
    episodes: [[0.2, 'blackout', '', 2]],
  },
  'a container is not started on the empty folder of a directory storage': {
    broke: 'started on an empty mount',
    site: { nodes: '1', bindMount: 'directory' },
    episodes: [[0.2, 'blackout', '', 2]],
  },
  'a container that binds a path of unknown origin waits for the shares': {
    broke: 'started on an empty mount',
    site: { nodes: '1', bindMount: 'other path' },
    episodes: [[0.2, 'blackout', '', 2]],
  },
  'the plan does not start a container on an empty mount': {
    broke: 'started on an empty mount',
    site: { nodes: '1', upses: 'one', timing: 'clock', bindMount: 'storage' },
    episodes: [
      [0, 'nas is slow', '', 25],
      [0.2, 'blackout', '', 17],
    ],
  },
  'the plan does not start a guest that its owner was shutting down when its stage began': {
    broke: 'started against its owner',
    site: { upses: 'one', timing: 'clock', guestStop: 'slow' },
    episodes: [
      [0, 'blackout', '', 10],
      [4.8, 'guest shutdown', 'minecraft'],
    ],
  },
  'a guest is not started if Proxmox has given its memory to another one': {
    broke: 'started without room',
    site: { nodes: '1', memory: 'tight' },
    episodes: [
      [0.2, 'memory given away'],
      [5, 'panic', 'pve1'],
    ],
  },
  'no guest is started in a boot in which the owner has masked pve-guests': {
    broke: 'started against its owner',
    site: { nodes: '1' },
    episodes: [
      [0, 'guests masked', 'pve1'],
      [0.2, 'panic', 'pve1'],
    ],
  },
  'no guest is started after the owner has stopped the bulk start': {
    broke: 'started against its owner',
    site: { nodes: '1' },
    episodes: [
      [0, 'bulk start stopped', 'pve1', 8],
      [0.2, 'panic', 'pve1'],
    ],
  },
  'a guest that a crash took down is still lost if its node reboots cleanly before the watchdog runs again': {
    broke: 'not reported',
    site: {},
    episodes: [
      [0, 'stop watchdog', '', 8],
      [1, 'panic', 'pve3'],
      [4, 'reboot', 'pve3'],
    ],
  },
  'no guest is started while the boot gate waits': {
    broke: 'started before the gate',
    site: { nodes: '1', bindMount: 'folder', bootGate: 'installed' },
    episodes: [
      [0, 'nas is slow', '', 12],
      [0.2, 'blackout', '', 2],
    ],
  },
  'a container is not started beside a copy with its fixed address': {
    broke: 'started twice',
    site: { address: 'fixed' },
    episodes: [
      [0.2, 'hang', 'pve3'],
      [1.2, 'guest restored', 'minecraft'],
    ],
  },
  'an original is not started if its restored copy is lost too': { broke: 'started twice', ...drawStory(1000108) },
  'a VM that its owner had paused stays off after a crash': {
    broke: 'started against its owner',
    site: { nodes: '1' },
    episodes: [
      [0.2, 'guest paused', 'minecraft'],
      [3, 'panic', 'pve1'],
    ],
  },
  'a start that the owner has cancelled is not tried again': {
    broke: 'started against its owner',
    site: { nodes: '1' },
    episodes: [
      [0, 'start cancelled', 'minecraft', 8],
      [0.2, 'panic', 'pve1'],
    ],
  },
  'a guest that was powered off while pvestatd was dead stays off after a crash': {
    broke: 'started against its owner',
    site: { nodes: '1' },
    episodes: [
      [0.2, 'pvestatd dies', 'pve1'],
      [7, 'guest poweroff', 'minecraft'],
      [10, 'panic', 'pve1'],
    ],
  },
  'a node that reboots after a panic is left to boot if its meter has seen a slow boot before': {
    broke: 'cut while booting',
    site: { nodes: '1', bootSeconds: '240' },
    episodes: [
      [0, 'reboot', 'pve1'],
      [8, 'panic', 'pve1'],
    ],
  },
  'a wedged node that HA has reset is left to boot if its meter has seen a slow boot before': {
    broke: 'cut while booting',
    site: { ha: 'yes', bootSeconds: '120' },
    episodes: [
      [0, 'reboot', 'pve3'],
      [8.2, 'wedge', 'pve3'],
    ],
  },
  'a guest with "start at boot" that its owner has shut down is not called critical': {
    broke: 'called critical',
    site: { nodes: '1' },
    episodes: [[15, 'guest shutdown', 'postgres']],
  },
  'a shutdown that the watchdog missed in a network outage is told as a part of that outage': {
    broke: 'called critical',
    site: { ha: 'yes', watchdog: 'guest' },
    episodes: [
      [0.164, 'network fails', '', 15],
      [6.491, 'shutdown', 'pve2'],
    ],
  },
  'a node that hangs while the problem of a blackout is still open is reported': {
    broke: 'not reported',
    site: { meter: 'slow', mapping: 'swapped, named', bootSeconds: '360' },
    episodes: [
      [0.103, 'blackout', '', 2],
      [9.814, 'hang', 'pve3'],
    ],
  },
  'no node fences itself if two UPSes report the return of mains power one after the other': {
    broke: 'fenced itself',
    site: {
      nodes: '4',
      version: '7.4',
      ha: 'yes',
      router: 'guest',
      nameServer: 'guest',
      secondNameServer: 'outside',
      upses: 'two',
      battery: 'too small',
      outlets: 'unmetered',
      onWedged: 'cycle',
      wakeOnLan: 'forgotten',
      bootSeconds: '240',
      primary: 'upsmon',
      on: { nameServer: 'pve2' },
    },
    episodes: [
      [0.455, 'reboot', 'pve1'],
      [0.915, 'pveproxy fails', 'pve1', 15],
      [11.186, 'blackout', '', 2],
      [12.475, 'restart'],
    ],
  },
  'a later blackout does not restart the clock of a guest that waits for its start': {
    broke: 'not rung',
    site: { guestStop: 'slow', outlets: 'unmetered', firmware: 'stays off', memory: 'tight' },
    episodes: [
      [0.449, 'memory given away'],
      [10.597, 'panic', 'pve3'],
      [21.056, 'shutdown', 'pve2'],
      [21.548, 'blackout', '', 7],
    ],
  },
  'a pod does not promise the cut of a node whose guests are all stopped': {
    broke: 'cycle promised',
    site: { nodes: '5', version: '7.4', ha: 'yes', watchdog: 'pod' },
    episodes: [
      [0.045, 'start cancelled', 'minecraft', 25],
      [2.424, 'panic', 'pve5'],
      [7.972, 'hang', 'pve5'],
    ],
  },
  'a former leader gives no all-clear while the new one waits for a stuck VM': {
    broke: 'resolved too early',
    site: { watchdog: 'pair', upses: 'one', agent: 'webshop' },
    episodes: [
      [0, 'guest sticks', 'webshop'],
      [13.185, 'blackout', '', 40],
    ],
  },
  'the guests of a node that the plan shut down without quorum come back once quorum does': {
    broke: 'not restored',
    site: { router: 'guest', upses: 'one' },
    episodes: [
      [0.376, 'shutdown', 'pve2'],
      [1.15, 'stop watchdog', '', 8],
      [3.223, 'shutdown', 'pve1'],
      [8.104, 'blackout', '', 40],
    ],
  },
  'an application that does not come up after a long outage of its node rings 15 minutes after the boot': {
    broke: 'not rung',
    site: { nodes: '1', hub: 'guest', application: { guest: 'postgres', restart: false } },
    episodes: [
      [0, 'application breaks', 'postgres'],
      [0.234, 'pveproxy fails', 'pve1', 15],
      [11.237, 'hang', 'pve1'],
    ],
  },
  'an application whose start a second blackout has interrupted rings 15 minutes after the last boot': {
    broke: 'not rung',
    site: { application: { guest: 'webshop', restart: false } },
    episodes: [
      [0, 'application breaks', 'webshop'],
      [0.1, 'blackout', '', 17],
      [32.29, 'blackout', '', 40],
    ],
  },
  'a VM that sticks in its boot gets a post, although the owner was woken for its node': {
    broke: 'not reported',
    site: { nodes: '2', application: { guest: 'wiki', restart: false } },
    episodes: [
      [0, 'guest sticks', 'wiki'],
      [2.549, 'database is damaged'],
      [3.982, 'hang', 'pve2'],
    ],
  },
  'a restart of the watchdog gives no all-clear while a VM is stuck in its boot': {
    broke: 'resolved too early',
    site: { agent: 'wiki' },
    episodes: [
      [0, 'guest sticks', 'wiki'],
      [1, 'hang', 'pve2'],
      [7, 'restart'],
    ],
  },
  'a minute without etcd gives no all-clear while a VM is stuck in its boot': {
    broke: 'resolved too early',
    site: { watchdog: 'pair', upses: 'one', agent: 'webshop' },
    episodes: [
      [0, 'guest sticks', 'webshop'],
      [1, 'blackout', '', 40],
      [53, 'etcd fails', '', 1],
      [66, 'reload'],
    ],
  },
  'the plan does not start a container on an empty mount while its status is still unknown after the boot': {
    broke: 'started on an empty mount',
    ...drawStory(1000083),
  },
  'a node does not ring while it shuts down for a reboot, so a post says that pveproxy is still down after it': {
    broke: 'not reported',
    ...drawStory(1000114),
  },
  'a VM that was started, but is stuck in its boot, is not called brought back': {
    broke: 'untrue',
    ...drawStory(1000148),
  },
  'after a ring for its node, a post names a guest that HA has given up on while its NAS is off': {
    broke: 'not reported',
    ...drawStory(1000026),
  },
  'a late message about a blackout does not call the router’s node down while it waits for a stuck VM': {
    broke: 'untrue',
    ...drawStory(1000129),
  },
  'a summary that has waited for the router does not list a guest as down that has come back since': {
    broke: 'untrue',
    ...drawStory(1000011),
  },
  'the outage of a stuck VM ends after the reboot that cures it, and not when that reboot begins': {
    broke: 'untrue',
    site: { nodes: '1', guestStop: 'slow', application: { guest: 'postgres', restart: false } },
    episodes: [
      [0, 'guest sticks', 'postgres'],
      [1.4, 'panic', 'pve1'],
      [9.9, 'reboot', 'pve1'],
    ],
  },
  'the outage of a stuck VM also ends after the reboot if its node stops between two polls': {
    broke: 'untrue',
    site: { nodes: '1', guestStop: 'quickest', application: { guest: 'postgres', restart: false } },
    episodes: [
      [0, 'guest sticks', 'postgres'],
      [1.4, 'panic', 'pve1'],
      [9.9, 'reboot', 'pve1'],
    ],
  },
  'the first message after a start does not call a host down before it has been probed': {
    broke: 'untrue',
    ...drawStory(40114),
  },
  'a VM that its owner starts after a crash is not said to run again while it is stuck in its boot': {
    broke: 'resolved too early',
    site: { nodes: '1', agent: 'postgres' },
    episodes: [
      [0, 'guest sticks', 'postgres'],
      [0.2, 'guest crashes', 'postgres', 8],
    ],
  },
  'the last message about a hung VM says that the power failure plan has stopped it': {
    broke: 'resolved too early',
    site: { nodes: '1', watchdog: 'guest', agent: 'wiki', upses: 'one', timing: 'clock' },
    episodes: [
      [0.2, 'guest hangs', 'wiki', 40],
      [8, 'blackout', '', 18],
    ],
  },
  'the last message does not say that a frozen VM is stopped once its owner has started it again': {
    broke: 'last word outdated',
    site: { nodes: '1', watchdog: 'guest', outlets: 'none', subject: 'vm' },
    episodes: [
      [0, 'guest freezes', 'photos'],
      [10.2, 'guest stopped', 'photos'],
      [10.8, 'guest started', 'photos'],
    ],
  },
  'a guest without "Start at boot" rings for its application if it crashes, and gets its all-clear': {
    broke: 'not rung',
    site: { nodes: '1', watchdog: 'guest', outlets: 'none', application: { guest: 'minecraft', restart: false } },
    episodes: [[0, 'guest crashes', 'minecraft', 25]],
  },
  'a guest without "Start at boot" rings for its application after a `poweroff` from inside': {
    broke: 'not rung',
    site: { nodes: '1', application: { guest: 'minecraft', restart: true } },
    episodes: [[0, 'guest poweroff', 'minecraft']],
  },
  'the all-clear of a node names an application that has not started': {
    broke: 'untrue',
    site: { nodes: '1', application: { guest: 'wiki', restart: false } },
    episodes: [
      [0, 'application breaks', 'wiki'],
      [1, 'hang', 'pve1'],
    ],
  },
  'a VM that hangs before its agent could be asked in that boot is reported': {
    broke: 'not reported',
    site: { nodes: '1', watchdog: 'guest', guestStop: 'quickest', bootSeconds: '120', agent: 'webshop' },
    episodes: [
      [0.174, 'reboot', 'pve1'],
      [0.763, 'pveproxy fails', 'pve1', 15],
      [3.909, 'guest hangs', 'webshop', 25],
    ],
  },
  'a frozen VM that has stopped is not called paused on purpose while it is backed up': {
    broke: 'called well',
    site: { nodes: '1', watchdog: 'guest', outlets: 'none', subject: 'vm' },
    episodes: [
      [0.56, 'guest freezes', 'photos'],
      [1.41, 'guest dies', 'photos'],
      [2, 'guest backup', 'photos', 15],
    ],
  },
  'a single node that has lost its address is not cut while the follower on it responds': {
    broke: 'cut itself',
    site: { nodes: '1', watchdog: 'pair' },
    episodes: [
      [0.3, 'panic', 'pve1'],
      [34, 'address lost', 'pve1', 12],
    ],
  },
  'a single node with another address is not cut while an application on it responds, and rings': {
    broke: 'cut while its guests responded',
    site: { nodes: '1', application: { guest: 'postgres', restart: false } },
    episodes: [[0.1, 'address changed', 'pve1', 25]],
  },
  'a single node that carries the router is not cut if a switch hides the UPS server too': {
    broke: 'cut while healthy',
    site: { nodes: '1', router: 'guest', upses: 'one' },
    episodes: [[0.1, 'switch fails', '', 15]],
  },
  'a single node with the router is not cut on battery if only its outlet is in reach': {
    broke: 'cut blindly',
    site: {
      nodes: '1',
      version: '7.4',
      storage: 'nas guest',
      guestStop: 'quickest',
      router: 'guest',
      upses: 'one',
      watts: '32 and 140',
      onWedged: 'cycle',
      bootSeconds: '30',
      primary: 'upsmon',
    },
    episodes: [
      [0.148, 'switch fails', '', 8],
      [21.116, 'switch fails', '', 12],
      [26.088, 'blackout', '', 40],
    ],
  },
  'a shutdown does not count as one on battery if upsd has been silent since it reported the battery': {
    broke: 'started against its owner',
    site: { nodes: '2', watchdog: 'guest', upses: 'one', upsSetUp: 'later', on: { watchdog: 'pve2' } },
    episodes: [
      [0.1, 'blackout', '', 2],
      [0.649, 'upsd silent', '', 45],
      [6.111, 'shutdown', 'pve2'],
    ],
  },
  'a node that is shut down long after upsd has fallen silent is not woken, even if only its peers saw it leave': {
    broke: 'started against its owner',
    site: { upses: 'one' },
    episodes: [
      [0.1, 'blackout', '', 1],
      [0.649, 'upsd silent', '', 8],
      [4.5, 'shutdown', 'pve3'],
    ],
  },
  'a short power failure does not ask for the restart of a node whose guests respond': {
    broke: 'wrongly silent',
    site: { nodes: '1', upses: 'one', application: { guest: 'postgres', restart: true } },
    episodes: [
      [0.1, 'address changed', 'pve1', 17],
      [3, 'blackout', '', 7],
    ],
  },
  'a hung node on a swapped cable rings, and its neighbour is not cut, if a reboot has shown the swap': {
    broke: 'cut against evidence',
    site: { mapping: 'swapped' },
    episodes: [
      [4.1, 'reboot', 'pve2'],
      [9, 'hang', 'pve3'],
    ],
  },
  'the plan does not cycle a swapped outlet if its shutdown has shown the swap': {
    broke: 'storage stopped',
    site: {
      storage: 'ceph 3/2',
      router: 'guest',
      upses: 'one',
      mapping: 'swapped',
      timing: 'clock',
      on: { router: 'pve2' },
    },
    episodes: [[0.005, 'blackout', '', 7]],
  },
  'a swapped outlet is not cut again if its first cut ended before the neighbour was missed': {
    broke: 'cut again',
    site: { ha: 'yes', watchdog: 'guest', mapping: 'swapped' },
    episodes: [[0, 'hang', 'pve2']],
  },
  'a node is not cut if Ceph was full first, although it was not polled before the node’s last reply': {
    broke: 'cut too early',
    site: { storage: 'ceph 3/2' },
    episodes: [
      [0.95, 'ceph fails'],
      [1.8, 'hang', 'pve1'],
    ],
  },
  'a loss of quorum does not make the watchdog forget that Ceph was full before a node failed': {
    broke: 'cut too early',
    site: { storage: 'ceph 3/2' },
    episodes: [
      [0.2, 'ceph fails'],
      [2, 'hang', 'pve2'],
      [18.3, 'hang', 'pve3'],
    ],
  },
  'a short power failure does not ask for the restart of a node that was wedged before it': {
    broke: 'wrongly silent',
    site: { nodes: '1', upses: 'one' },
    episodes: [
      [0.1, 'wedge', 'pve1'],
      [5, 'blackout', '', 7],
    ],
  },
  'a node stays off if its owner shuts it down a minute after upsd has fallen silent on battery': {
    broke: 'started against its owner',
    site: { nodes: '1', upses: 'one', outlets: 'none', wakeOnLan: 'forgotten' },
    episodes: [
      [0.1, 'blackout', '', 1],
      [0.649, 'upsd silent', '', 8],
      [1.5, 'shutdown', 'pve1'],
      [8, 'button'],
    ],
  },
  'the plan does not cut a swapped outlet again in the next power failure': {
    broke: 'cut again',
    site: {
      upses: 'one',
      timing: 'clock',
      mapping: 'swapped',
      outlets: 'unmetered',
      router: 'guest',
      on: { router: 'pve2' },
    },
    episodes: [
      [2, 'blackout', '', 7],
      [32, 'blackout', '', 7],
    ],
  },
  'a ring that a mute has withheld is not followed by a second one for the end of that mute': {
    broke: 'rang again',
    site: { nodes: '1', watchdog: 'guest', outlets: 'none', subject: 'vm', onPage: true },
    episodes: [
      [0, 'console left open', 'photos'],
      [10.22, 'guest stays hung', 'photos'],
      [20.7, 'guest muted', 'photos', 60],
    ],
  },
  'a guest that is killed just after its owner’s start does not ring before the journal shows that kill': {
    broke: 'rang for a repair',
    site: { nodes: '1', watchdog: 'guest', outlets: 'none', subject: 'vm', restarts: true },
    episodes: [
      [0, 'guest stopped', 'photos'],
      [7, 'guest started at another address', 'photos'],
      [7.88, 'guest killed', 'photos'],
      [8.75, 'nas dies'],
    ],
  },
  'a console holds the ring for a frozen process only for half an hour after the application has failed': {
    broke: 'not rung',
    site: { nodes: '1', watchdog: 'guest', outlets: 'none', subject: 'vm', restarts: true },
    episodes: [
      [0, 'console left open', 'photos'],
      [10.28, 'guest loops', 'photos', 6],
      [20.73, 'guest loops', 'photos', 6],
      [21.57, 'qemu hangs', 'photos'],
    ],
  },
  'a shutdown that never reached the node of the watchdog is not sent once mains is back': {
    broke: 'not restored',
    site: { watchdog: 'guest', upses: 'one', timing: 'clock', primary: 'upsmon', ha: 'yes', on: { watchdog: 'pve2' } },
    episodes: [
      [0, 'blackout', '', 14],
      [1, 'network fails', '', 15],
    ],
  },
  'the all-clear of several applications says that their guest is stopped': {
    broke: 'called well',
    site: {
      nodes: '3',
      watchdog: 'guest',
      outlets: 'none',
      on: { watchdog: 'pve2' },
      ha: 'yes',
      storage: 'nas',
      subject: 'pihole',
      restarts: true,
    },
    episodes: [
      [0, 'backup job', 'photos', 25],
      [10.34, 'application is away', 'photos', 8],
      [24.34, 'application is away', 'photos', 8],
      [37.34, 'console opened', 'photos', 12],
      [38.34, 'application is away', 'photos', 8],
      [47.16, 'dns dies', 'photos'],
      [59.91, 'guest stopped', 'photos'],
      [60.83, 'application is away', 'wiki', 15],
    ],
  },
}
