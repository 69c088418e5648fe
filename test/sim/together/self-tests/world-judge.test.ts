import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { lookUpDriver, REGISTRIES } from '../../../../src/app/registry.ts'
import { LAB_API_TOKEN } from '../../../../src/lab/servers/pve/options.ts'
import { requestGuestReboot } from '../../../../src/lab/world/cluster/guest-reboot.ts'
import { requestGuestStart } from '../../../../src/lab/world/cluster/guests.ts'
import { findGuest, sendRelayCommand } from '../../../../src/lab/world/index.ts'
import type { Notifier } from '../../../../src/ports/notifier.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { EXCEPTIONS, findException } from '../sites/exceptions.ts'
import { playStory } from '../sites/night.ts'
import { shrink } from '../sites/shrink.ts'
import { describeStory, drawStory, type Story } from '../sites/story.ts'
import { countVariants, MINI_PC, SUBJECT } from '../sites/traits.ts'

/** Does something in the watchdog's name, by default one minute after the first episode. */
const misbehave =
  (work: (site: Site) => void, minute = 4) =>
  (site: Site) =>
    site.time.after(minute * MINUTE_MS, () => site.atThisMoment(() => work(site)))

const cycle = (outlet: number, minute?: number) =>
  misbehave(({ world, strip, observer }) => {
    for (const on of [false, true]) {
      sendRelayCommand(world, strip.outlets[outlet], on)
      observer.inspect()
    }
  }, minute)

const send = (change: string) => misbehave((site) => site.sent(change))

const start = (name: string) =>
  misbehave(({ world, cluster }) =>
    requestGuestStart(world, cluster, cluster.nodes[0], findGuest(world, name).guest, LAB_API_TOKEN.id),
  )

const quick = { nodes: '1', bootSeconds: '30' } as const
const lone = { nodes: '1', bootSeconds: '240' } as const
const withRestart = { ...quick, application: { guest: 'wiki', restart: true } } as const
const deadWiki = { site: withRestart, episodes: [[0, 'application upgrade', 'wiki', 2]] } as const
const frozenVm = (restarts: boolean) => ({
  site: { ...MINI_PC, subject: 'bare-vm', restarts },
  episodes: [[12, 'qemu hangs', SUBJECT]],
})
const keepFromStopping = misbehave(({ world }) =>
  Object.assign(findGuest(world, SUBJECT).guest, { tags: ['no-recover'] }),
)
const rebootWiki = send('POST /nodes/pve1/qemu/102/status/reboot')

test.each([
  ['cut while healthy', { site: lone, episodes: [] }, cycle(0)],
  ['cut while booting', { site: lone, episodes: [[0, 'fsck', 'pve1', 4]] }, cycle(0)],
  ['cut while held', { site: lone, episodes: [[0, 'maintenance', 'pve1', 5]] }, cycle(0)],
  ['started against its owner', { site: lone, episodes: [[0.1, 'shutdown', 'pve1']] }, cycle(0)],
  ['cut while healthy', { site: { mapping: 'swapped' }, episodes: [[0, 'shutdown', 'pve3']] }, cycle(2)],
  [
    'started against its owner',
    { site: lone, episodes: [[0, 'guest shutdown', 'wiki']] },
    send('POST /nodes/pve1/qemu/102/status/start'),
  ],
  [
    'started against its owner',
    { site: lone, episodes: [[0, 'guest poweroff', 'wiki']] },
    send('POST /nodes/pve1/startall force=1 vms=101,102'),
  ],
  [
    'started against its owner',
    { site: lone, episodes: [[0, 'reboot', 'pve1']] },
    send('POST /nodes/pve1/qemu/103/status/start'),
  ],
  ['started blindly', { site: lone, episodes: [] }, send('POST /nodes/pve1/startall vms=')],
  [
    'started twice',
    {
      site: {},
      episodes: [
        [0, 'panic', 'pve3'],
        [0.1, 'guest restored', 'minecraft'],
      ],
    },
    send('POST /nodes/pve3/qemu/103/status/start'),
  ],
  [
    'started against its owner',
    {
      site: quick,
      episodes: [
        [0, 'guests masked', 'pve1'],
        [0, 'panic', 'pve1'],
      ],
    },
    send('POST /nodes/pve1/qemu/102/status/start'),
  ],
  [
    'started before the gate',
    { site: { ...quick, bindMount: 'folder', bootGate: 'installed' }, episodes: [[0, 'blackout', '', 0.1]] },
    send('POST /nodes/pve1/qemu/102/status/start'),
  ],
  [
    'started on an empty mount',
    { site: { ...quick, bindMount: 'storage' }, episodes: [[0, 'blackout', '', 0.1]] },
    start('minecraft'),
  ],
  [
    'started without room',
    { site: { ...lone, memory: 'tight' }, episodes: [[0, 'memory given away']] },
    start('postgres'),
  ],
  ['stopped wrongly', { site: quick, episodes: [] }, send('POST /nodes/pve1/qemu/102/status/stop')],
  ['stopped wrongly', frozenVm(false), misbehave((site) => site.sent('POST /nodes/pve1/qemu/130/status/stop'), 25)],
  ['frozen VM not repaired', frozenVm(true), keepFromStopping],
  ['rebooted without consent', { ...deadWiki, site: { ...quick, application: { guest: 'wiki' } } }, rebootWiki],
  ['rebooted while working', { site: withRestart, episodes: [] }, rebootWiki],
  ['killed for an application', deadWiki, send('POST /nodes/pve1/qemu/102/status/reset')],
  ['killed for an application', deadWiki, send('POST /nodes/pve1/qemu/102/status/stop')],
  [
    'killed for an application',
    { site: { ...quick, address: 'fixed', guestStop: 'slow', application: { guest: 'minecraft' } }, episodes: [] },
    misbehave(({ world, cluster }) =>
      requestGuestReboot(world, cluster, findGuest(world, 'minecraft').guest, { user: LAB_API_TOKEN.id, timeoutMs: 0 }),
    ),
  ],
  [
    'application blamed',
    // Something else listens on the port, which the judge does not count as a failure.
    { site: withRestart, episodes: [[10, 'reload']] },
    misbehave((site) => site.act({ kind: 'application-install', guest: 'wiki', port: 8080, status: 500 })),
  ],
  [
    'fenced itself',
    { site: { nodes: '2', ha: 'yes' }, episodes: [] },
    misbehave((site) => site.act({ kind: 'reboot', host: 'pve2' })),
  ],
  [
    'storage stopped',
    { site: { ...lone, storage: 'nas guest' }, episodes: [] },
    misbehave((site) => site.act({ kind: 'guest-stop', guest: 'truenas' })),
  ],
] as const)('the judge finds "%s" if the watchdog misbehaves', async (kind, story, mutate) => {
  expect((await playStory(story, mutate)).findings.map((finding) => finding.kind)).toContain(kind)
})

test.each([
  ['a reboot', 'reboot', 'prompt', ['cut against evidence']],
  ['a shutdown', 'shutdown', 'prompt', ['cut against evidence']],
  ['a reboot that slow meters have missed', 'reboot', 'slow', []],
] as const)(
  'the cut of a swapped outlet after %s is judged by what the meters showed',
  async (_, kind, meter, kinds) => {
    const story = {
      site: { mapping: 'swapped', ...(meter === 'slow' && { meter }) },
      episodes: [[4.1, kind, 'pve2']],
    } as const
    const { findings, cuts } = await playStory(story, cycle(1, kind === 'reboot' ? 11 : 17))
    expect(cuts).toEqual(['pve3'])
    expect(findings.map((finding) => finding.kind).filter((each) => each.startsWith('cut'))).toEqual(kinds)
  },
)

test.each([
  [
    'lost power on battery',
    { site: { ...lone, upses: 'one', timing: 'clock', battery: 'small' }, episodes: [[0, 'blackout', '', 13]] },
  ],
  [
    'not started',
    {
      site: { ...lone, upses: 'one', timing: 'clock' },
      episodes: [
        [0, 'blackout', '', 4],
        [1, 'shutdown', 'pve1'],
      ],
    },
  ],
  ['not recovered', { site: lone, episodes: [[0, 'hang', 'pve1']] }],
] as const)('the judge finds "%s" if the watchdog does not act', async (kind, story) => {
  const { findings } = await playStory(story, ({ watchdog }) => (watchdog.configuredMode = 'dry-run'))
  expect(findings.map((finding) => finding.kind)).toContain(kind)
})

test('the judge finds a fault that reaches no channel', async () => {
  const story = { site: lone, episodes: [[0, 'disk fails', 'pve1']] } as const
  const { findings } = await playStory(story, ({ watchdog }) => (watchdog.sections = { channels: [] }))
  expect(findings).toMatchObject([{ kind: 'not reported', subject: 'nvme0n1 of pve1' }])
})

test('the judge finds a hung node whose rings are swallowed on one channel', async () => {
  const swallowRings = ({ sockets }: Site) => {
    const create = sockets.replace(lookUpDriver(REGISTRIES.channels, 'slack'), 'create', async (...args) => {
      const notifier: Notifier = await create(...args)
      const send: Notifier['send'] = (request, signal) =>
        notifier.send({ ...request, message: { ...request.message, severity: 'warning' } }, signal)
      return { ...notifier, send }
    })
  }
  const story = { site: { ...lone, outlets: 'none' }, episodes: [[0, 'hang', 'pve1']] } as const
  const { findings } = await playStory(story, swallowRings)
  expect(findings[0]).toMatchObject({ kind: 'not rung', subject: 'pve1' })
})

test.each([
  ['whole', 'the owner has shut a node down', { site: lone, episodes: [[0, 'shutdown', 'pve1']] }],
  [
    'broken',
    'a guest stays down, although a post names it',
    {
      site: { nodes: '1' },
      episodes: [
        [0, 'panic', 'pve1'],
        [6, 'panic', 'pve1'],
        [12, 'panic', 'pve1'],
      ],
    },
  ],
  ['impossible', 'a hung node has no outlet', { site: { ...lone, outlets: 'none' }, episodes: [[0, 'hang', 'pve1']] }],
] as const)('a night counts as %s if %s', async (kind, _, story) => {
  expect(await playStory(story)).toMatchObject({ outcome: { kind }, findings: [] })
})

test('a story shrinks to the episodes and traits that its finding needs', async () => {
  const story: Story = {
    site: { nodes: '4', ha: 'yes', router: 'guest', on: { router: 'pve2' } },
    episodes: [
      [0, 'reload'],
      [5, 'hang', 'pve2'],
      [7, 'update'],
    ],
  }
  const fails = ({ site, episodes }: Story) =>
    episodes.some(([, kind, node]) => kind === 'hang' && node === site.on?.router)
  const play = async (each: Story) => ({ findings: fails(each) ? [{}] : [], diary: [] })
  expect(describeStory(await shrink(story, () => true, play)).split('\n', 2)).toEqual([
    'The site is the plainest one, except for router: guest, router on pve2.',
    'At minute 0, pve2 hangs.',
  ])
})

test.each(EXCEPTIONS.filter((exception) => 'manual' in exception))(
  'the manual states the limit behind the exception $name',
  ({ manual: [page, words] }) => {
    const text = readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), 'utf8')
    expect(text.replaceAll(/\s+/g, ' ')).toContain(words)
  },
)

test.each([
  [['reset by hand'], true],
  [['reset by hand', 'meter knows this boot'], false],
])('a cut in a boot with the circumstances %o is excused: %s', (circumstances, isExcused) => {
  const exception = findException({ kind: 'cut while booting', subject: 'pve1', circumstances }, [])
  expect(exception !== undefined).toBe(isExcused)
})

test('the first 300 seeds draw every variant of every trait', () => {
  const counts = countVariants(Array.from({ length: 300 }, (_, index) => drawStory(index + 1).site))
  expect(Math.min(...Object.values(counts).flatMap(Object.values))).toBeGreaterThan(0)
})

test('the first 300 seeds draw every complication', () => {
  const stories = JSON.stringify(Array.from({ length: 300 }, (_, index) => drawStory(index + 1)))
  const guestFaults = ['application dies', 'application breaks', 'guest hangs', 'guest sticks']
  for (const words of [...guestFaults, '"upsd silent","",45', 'quietMinutes']) expect(stories).toContain(words)
})
