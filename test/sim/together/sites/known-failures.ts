import { type Finding, is } from './findings.ts'
import { drawStory, type Story } from './story.ts'

export type KnownFailure = {
  readonly title: string
  readonly story: Story
  /** Recognises the fault, in its own story and in random nights. */
  matches(finding: Finding): boolean
}

/** The faults that are still open. A story that no longer fails must be moved to `fixed-stories.ts`. */
export const KNOWN_FAILURES: readonly KnownFailure[] = [
  {
    title: 'a database that is lost in a power failure loses what to restore, and the messages that were waiting',
    story: {
      site: { version: '7.4', ha: 'yes', storage: 'nas', upses: 'one', timing: 'clock' },
      episodes: [
        [0, 'blackout', '', 10],
        [7, 'database is damaged'],
        [15, 'resume'],
      ],
    },
    matches: (finding) =>
      is(finding, 'not started', 'database damaged in a power failure') ||
      is(finding, 'not restored', 'database damaged in a power failure') ||
      is(finding, 'not recovered', 'database damaged in a power failure', 'no quorum') ||
      is(finding, 'not reported', 'database damaged in a power failure'),
  },
  {
    title: 'a node without peers is not recovered while the router’s node stays down',
    story: {
      site: { nodes: '2', qdevice: 'outside', router: 'guest', outlets: 'unmetered', on: { router: 'pve2' } },
      episodes: [
        [0, 'shutdown', 'pve2'],
        [0.7, 'hang', 'pve1'],
      ],
    },
    matches: (finding) => is(finding, 'not recovered', 'router down', 'router on another node', 'no quorum'),
  },
  {
    title: 'the watchdog’s own node fences itself if the first cut of a swapped outlet costs the quorum',
    story: {
      site: { ha: 'yes', watchdog: 'guest', mapping: 'swapped', bootSeconds: '120' },
      episodes: [[0, 'hang', 'pve2']],
    },
    matches: (finding) => is(finding, 'fenced itself', 'cables swapped', 'own node failed'),
  },
  {
    title: 'a node that HA has reset because its network card is dead is cut before it has booted',
    story: { site: { nodes: '5', ha: 'yes', bootSeconds: '590' }, episodes: [[0.128, 'card dies', 'pve1']] },
    matches: (finding) => is(finding, 'cut while booting', 'card dead'),
  },
  {
    title: 'the plan starts a node that its owner shut down if it is on the outlet of a node of the plan',
    story: {
      site: { upses: 'one', timing: 'clock', mapping: 'swapped', outlets: 'unmetered', guestStop: 'slow' },
      episodes: [
        [0.1, 'shutdown', 'pve3'],
        [5, 'blackout', '', 10],
      ],
    },
    matches: (finding) => is(finding, 'started against its owner', 'mistaken for a node of the plan'),
  },
  {
    title: 'Ceph stops under the guests if the first cut of a swapped outlet takes a second node down',
    story: { site: { storage: 'ceph 3/2', mapping: 'swapped' }, episodes: [[0.2, 'hang', 'pve3']] },
    matches: (finding) => is(finding, 'storage stopped', 'cables swapped', 'other node failed'),
  },
  {
    title: 'the watchdog cuts its own node through a swapped outlet that was never verified, and that node stays off',
    story: {
      site: { nodes: '2', qdevice: 'outside', watchdog: 'guest', outlets: 'unmetered', mapping: 'swapped' },
      episodes: [[0.2, 'hang', 'pve2']],
    },
    matches: (finding) =>
      is(finding, 'cut itself', 'cables swapped', 'other node failed') ||
      is(finding, 'not restored', 'cables swapped', 'own outlet off'),
  },
  {
    title: 'a spare that stays off after a blackout is not reported',
    story: {
      site: { spare: 'yes', outlets: 'none', firmware: 'stays off', wakeOnLan: 'forgotten', watchdog: 'laptop' },
      episodes: [[0.2, 'blackout', '', 2]],
    },
    matches: (finding) => is(finding, 'not reported', 'spare lost power', 'firmware stays off'),
  },
  {
    title: 'a hung node is not recovered if a sleeping spare has cost the quorum',
    story: {
      site: { spare: 'yes', outlets: 'unmetered' },
      episodes: [
        [0.2, 'sleep', 'pve3'],
        [0.8, 'hang', 'pve1'],
      ],
    },
    matches: (finding) => is(finding, 'not recovered', 'other node asleep', 'no quorum'),
  },
  {
    title: 'an outlet stays suspect because another node hung just after its cut, although its own node then booted',
    story: {
      site: { nodes: '5', outlets: 'unmetered' },
      episodes: [
        [0.25, 'hang', 'pve3'],
        [2, 'hang', 'pve1'],
        [6, 'hang', 'pve3'],
      ],
    },
    matches: (finding) => is(finding, 'not recovered', 'other node hung just after its cut'),
  },
  {
    title: 'a node that the plan could not start is not recovered if it hangs when its owner starts it',
    story: {
      site: {
        nodes: '1',
        upses: 'one',
        timing: 'clock',
        battery: 'small',
        watts: '6.5 and 9',
        firmware: 'last state',
        wakeOnLan: 'forgotten',
        router: 'guest',
        guestStop: 'quickest',
        primary: 'upsmon',
        bootSeconds: '240',
      },
      episodes: [
        [0.3, 'blackout', '', 12],
        [30, 'boot hangs', 'pve1'],
        [36, 'button'],
      ],
    },
    matches: (finding) =>
      is(finding, 'not recovered', 'hung when started by hand after the plan') ||
      is(finding, 'not restored', 'router’s node hung when started by hand after the plan', 'several subnets'),
  },
  {
    title: 'nobody is told that an update has stopped if the router’s node hangs in its reboot',
    story: {
      site: { nodes: '2', ha: 'yes', qdevice: 'outside', storage: 'nas', router: 'guest', on: { router: 'pve2' } },
      episodes: [
        [0.2, 'boot hangs', 'pve2'],
        [1.2, 'update'],
      ],
    },
    matches: (finding) =>
      is(finding, 'not restored', 'router’s node hung in an update', 'no way to tell') &&
      finding.subject.startsWith('maintenance'),
  },
  {
    title: 'a shutdown whose journal was missed is called unfinished if the node draws 6.5 W off and 9 W running',
    story: { site: { watts: '6.5 and 9', guestStop: 'quickest' }, episodes: [[0.9, 'shutdown', 'pve3']] },
    matches: (finding) =>
      is(finding, 'called critical', 'standby close to running power', 'only its peers saw it leave'),
  },
  {
    title: 'a node that reboots by itself after a panic is cut in a slow boot that has never been measured',
    story: { site: { nodes: '1', bootSeconds: '240' }, episodes: [[0, 'panic', 'pve1']] },
    matches: (finding) => is(finding, 'cut while booting', 'rebooting after a panic', 'boot never measured'),
  },
  {
    title: 'a node is cut although it could have quorum with a node that fell silent long before it',
    story: {
      site: { storage: 'ceph 3/2' },
      episodes: [
        [0.2, 'ceph fails'],
        [2, 'hang', 'pve2'],
        [18.3, 'hang', 'pve3'],
      ],
    },
    matches: (finding) =>
      is(finding, 'cut too early', 'other node failed long before it') && finding.sentence.includes('quorum'),
  },
  {
    title: 'a wedged node that HA has reset is cut in a slow boot that has never been measured',
    story: { site: { ha: 'yes', bootSeconds: '120' }, episodes: [[0.2, 'wedge', 'pve3']] },
    matches: (finding) => is(finding, 'cut while booting', 'reset by HA while wedged', 'boot never measured'),
  },
  {
    title: 'without a meter, the plan cuts a node that its owner has just started and that does not reply yet',
    story: {
      site: { nodes: '1', upses: 'one', timing: 'clock', outlets: 'unmetered', bootSeconds: '240' },
      episodes: [
        [0, 'blackout', '', 17],
        [20, 'button'],
      ],
    },
    matches: (finding) => is(finding, 'cut while booting', 'started ahead of the plan, without a meter'),
  },
  {
    title: 'a node that HA has reset after its only peer hung is cut if it boots slowly',
    story: { site: { nodes: '2', ha: 'yes', bootSeconds: '360' }, episodes: [[0.402, 'hang', 'pve1']] },
    matches: (finding) => is(finding, 'cut while booting', 'reset by HA without quorum'),
  },
  {
    title: 'a spare that hangs on an outlet without a meter is taken to be asleep, and nobody is told',
    story: { site: { nodes: '4', outlets: 'unmetered', spare: 'yes' }, episodes: [[0.447, 'hang', 'pve4']] },
    matches: (finding) =>
      is(finding, 'not recovered', 'spare hung without a meter') ||
      is(finding, 'not reported', 'spare hung without a meter') ||
      is(finding, 'blocked in silence', 'spare hung without a meter'),
  },
  {
    title: 'a reboot that only the peers saw hangs, and is reported as a shutdown without a ring',
    story: {
      site: { watchdog: 'guest', outlets: 'none', bootSeconds: '590', on: { watchdog: 'pve3' } },
      episodes: [
        [0.713, 'panic', 'pve3'],
        [2.503, 'boot hangs', 'pve1'],
        [8.837, 'reboot', 'pve1'],
      ],
    },
    matches: (finding) => is(finding, 'not rung', 'only its peers saw it leave'),
  },
  {
    title: 'a guest that HA moved just before quorum was lost is said to be down and immovable',
    story: {
      site: { ha: 'yes', storage: 'nas', bootSeconds: '120' },
      episodes: [
        [0.705, 'hang', 'pve3'],
        [3.579, 'partition', 'pve2', 25],
      ],
    },
    matches: (finding) =>
      is(finding, 'untrue', 'no quorum', 'other node failed') && finding.sentence.includes('was not immovable'),
  },
  {
    title: 'the node of upsd is cut on battery if it had hung before the power failed',
    story: {
      site: { upses: 'two', upsd: 'node' },
      episodes: [
        [0.236, 'hang', 'pve1'],
        [3.698, 'blackout', '', 25],
      ],
    },
    matches: (finding) => is(finding, 'cut blindly', 'upsd down before the power failure'),
  },
  {
    title: 'Ceph stops under the guests if the plan cycles a swapped outlet whose meter is slow',
    story: {
      site: {
        storage: 'ceph 3/2',
        router: 'guest',
        upses: 'one',
        mapping: 'swapped',
        meter: 'slow',
        timing: 'clock',
        on: { router: 'pve2' },
      },
      episodes: [[2, 'blackout', '', 7]],
    },
    matches: (finding) => is(finding, 'storage stopped', 'cables swapped', 'no quorum'),
  },
  {
    title:
      'a single node with the router and upsd is called down, and is cut on battery, if only its outlet is in reach',
    story: {
      site: { nodes: '1', router: 'guest', upses: 'one', upsd: 'node', bootSeconds: '30' },
      episodes: [
        [0.148, 'switch fails', '', 15],
        [5, 'blackout', '', 10],
      ],
    },
    matches: (finding) =>
      finding.circumstances.includes('nothing else to fall silent') &&
      (is(finding, 'cut blindly', 'single node', 'router is a guest', 'only its power devices in reach') ||
        is(finding, 'untrue', 'single node', 'router is a guest', 'switch just back')),
  },
  {
    title: 'a node is woken if the watchdog missed its shutdown, and a blackout followed at once',
    story: {
      site: { guestStop: 'slow', outlets: 'unmetered', firmware: 'stays off' },
      episodes: [
        [1.056, 'shutdown', 'pve2'],
        [1.1, 'blackout', '', 7],
      ],
    },
    matches: (finding) =>
      is(finding, 'started against its owner', 'blackout just after its shutdown') &&
      finding.sentence.includes('woken'),
  },
  {
    title: 'a guest that was powered off from inside is started if its node crashed before the next poll',
    story: drawStory(1000028),
    matches: (finding) => is(finding, 'started against its owner', 'powered off just before its node failed'),
  },
  {
    title: 'the site is shut down after mains has returned if the owner has shut upsd down on battery',
    story: drawStory(1000039),
    matches: (finding) =>
      is(finding, 'not restored', 'own node off', 'upsd lost on battery', 'upsd shut down by its owner'),
  },
  {
    title: 'an all-clear gives an old time if a Raspberry Pi has not yet corrected its clock after a blackout',
    story: drawStory(40039),
    matches: (finding) => is(finding, 'untrue', 'clock not yet set') && finding.sentence.includes('gives an end time'),
  },
  {
    title: 'an application that dies while its single node has no address is reported only once the node is back',
    story: {
      site: { nodes: '1', application: { guest: 'postgres', restart: false } },
      episodes: [
        [0.1, 'address changed', 'pve1', 25],
        [2, 'application dies', 'postgres'],
      ],
    },
    matches: (finding) =>
      is(finding, 'not reported', 'no node had its address lately') && finding.subject.startsWith('the application of'),
  },
  {
    title: 'a guest that was shut down just before its node failed is said to be started again',
    story: {
      site: { nodes: '4', guestStop: 'slow', bootSeconds: '590' },
      episodes: [
        [0.485, 'guest shutdown', 'minecraft'],
        [0.679, 'panic', 'pve4'],
      ],
    },
    matches: (finding) =>
      is(finding, 'untrue', 'shut down just before its node failed') && finding.sentence.endsWith('not startable'),
  },
  {
    title: 'a ring that has waited for a failed switch calls running guests down if it leaves before the next round',
    story: {
      site: { router: 'guest', upses: 'one', upsd: 'guest', hub: 'guest' },
      episodes: [
        [0.356, 'switch fails', '', 12],
        [8.112, 'guest poweroff', 'minecraft'],
      ],
    },
    matches: (finding) =>
      is(finding, 'untrue', 'router is a guest', 'switch just back', 'nothing else to fall silent') &&
      finding.sentence.endsWith('was not down'),
  },
  {
    title: 'nodes that draw 6.5 W when off stay off if the repeat of their accepted shutdown has failed',
    story: { site: { upses: 'one', watts: '6.5 and 9' }, episodes: [[0.1, 'blackout', '', 20]] },
    matches: (finding) => is(finding, 'not started', 'standby close to running power', 'no quorum'),
  },
  {
    title: 'no post names a VM that sticks in its boot after its node has failed, while the UPS is silent on battery',
    story: {
      site: {
        upses: 'one',
        upsd: 'guest',
        timer: 'proved',
        application: { guest: 'webshop', restart: true },
        on: { upsd: 'pve2' },
      },
      episodes: [
        [0, 'guest sticks', 'webshop'],
        [20.779, 'blackout', '', 2],
        [20.962, 'upsd silent', '', 45],
        [23.836, 'hang', 'pve1'],
      ],
    },
    matches: (finding) => is(finding, 'not reported', 'lost with a node that is back', 'upsd silent on battery'),
  },
]
