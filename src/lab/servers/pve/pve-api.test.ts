import { afterEach, describe, expect, test } from 'vitest'
import { requestNodeApi } from '../../../../test/support/emulators/pve/test-client.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../../../../test/support/lab/network.ts'
import { type ClusterSpec, homeLabWithCluster } from '../../world/index.ts'
import { LAB_API_USER, type Lab, type LabOptions, type PveOptions, startLab } from '../index.ts'
import { LAB_ROOT } from './access-control.ts'

const NETWORK = await reserveSubnet()
const NO_DELAYS = { loginFailureDelayMs: 0, unreachableNodeDelayMs: 0, proxyTimeoutMs: 0, lockMs: 0 }
const TIME_SCALE = 200

const cleanup: (() => unknown)[] = []
afterEach(async () => {
  for (const one of cleanup.splice(0).reverse()) await one()
})

async function start(
  over: Partial<ClusterSpec> = {},
  proxmox: PveOptions = {},
  options: Partial<LabOptions> = {},
): Promise<Lab> {
  const spec = homeLabWithCluster()
  const clusters = [{ ...spec.clusters![0]!, ...over }]
  const lab = await startLab({
    spec: { ...spec, clusters },
    network: NETWORK,
    ports: EPHEMERAL_PORTS,
    proxmox: { delays: NO_DELAYS, ...proxmox },
    ...options,
  })
  cleanup.push(() => lab.stop())
  return lab
}

type Row = Record<string, unknown>
const rows = async (lab: Lab, node: string, path: string) => (await requestNodeApi(lab, node, path)).data as Row[]
const grants = (...privileges: string[]) => ({
  tokens: { 'few@pve!t': { secret: 's', grants: { '/': privileges } } },
  headers: { Authorization: 'PVEAPIToken=few@pve!t=s' },
})

describe('authentication and permissions', () => {
  test("the API rejects a missing or wrong token, while the host's web page is public", async () => {
    const lab = await start()
    const none = await requestNodeApi(lab, 'pve1', '/version', { headers: {} })
    expect([none.status, none.reasonPhrase, none.json]).toEqual([401, 'No ticket', { data: null }])
    for (const Authorization of ['PVEAPIToken=watchdog@pve!lab=wrong', 'PVEAPIToken=none@pve!x=y', 'PVEAPIToken=']) {
      expect((await requestNodeApi(lab, 'pve1', '/version', { headers: { Authorization } })).status).toBe(401)
    }
    expect((await requestNodeApi(lab, 'nas', '/version')).status).toBe(401)
  })

  test('a token that is created under the name of the built-in one replaces it', async () => {
    const lab = await start()
    const post = async (path: string, form: Record<string, string>, headers = {}) =>
      (await requestNodeApi(lab, 'pve1', path, { method: 'POST', form, headers })).data as Record<string, string>
    const login = await post('/access/ticket', { username: LAB_ROOT.name, password: LAB_ROOT.password })
    const asRoot = { Cookie: `PVEAuthCookie=${login.ticket}`, CSRFPreventionToken: login.CSRFPreventionToken }
    await post('/access/users', { userid: 'watchdog@pve' }, asRoot)
    const { value } = await post('/access/users/watchdog@pve/token/lab', {}, asRoot)
    const headers = { Authorization: `PVEAPIToken=watchdog@pve!lab=${value}` }
    expect((await requestNodeApi(lab, 'pve1', '/version', { headers })).status).toBe(200)
    expect((await requestNodeApi(lab, 'pve1', '/version')).status).toBe(401)
  })

  test('a ticket is enough for reads, needs its CSRF token for writes, and expires after two hours', async () => {
    const lab = await start({}, {}, { timeScale: 1 })
    const form = { username: LAB_API_USER.name, password: LAB_API_USER.password }
    const login = await requestNodeApi(lab, 'pve1', '/access/ticket', { method: 'POST', form, headers: {} })
    const { ticket, CSRFPreventionToken } = login.data as Record<string, string>
    const cookie = { Cookie: `PVEAuthCookie=${encodeURIComponent(ticket!)}` }
    expect((await requestNodeApi(lab, 'pve1', '/version', { headers: cookie })).status).toBe(200)
    const write = (headers: Record<string, string>) =>
      requestNodeApi(lab, 'pve4', '/nodes/pve4/stopall', {
        method: 'POST',
        form: {},
        headers: { ...cookie, ...headers },
      })
    expect((await write({})).reasonPhrase).toBe('Permission denied - invalid csrf token')
    expect((await write({ CSRFPreventionToken: 'x:y' })).status).toBe(401)
    expect((await write({ CSRFPreventionToken: CSRFPreventionToken! })).status).toBe(200)
    const again = { username: LAB_API_USER.name, password: ticket! }
    expect(
      (await requestNodeApi(lab, 'pve2', '/access/ticket', { method: 'POST', form: again, headers: {} })).status,
    ).toBe(200)
    const wrong = { ...form, password: 'wrong' }
    const refused = await requestNodeApi(lab, 'pve1', '/access/ticket', { method: 'POST', form: wrong, headers: {} })
    expect([refused.status, refused.reasonPhrase]).toEqual([401, 'authentication failure'])
    const stamp = (Math.floor(Date.now() / 1000) - 7_300).toString(16).toUpperCase()
    const old = { Cookie: `PVEAuthCookie=${encodeURIComponent(ticket!.replace(/:[0-9A-F]{8}::/, `:${stamp}::`))}` }
    expect((await requestNodeApi(lab, 'pve1', '/version', { headers: old })).reasonPhrase).toContain(
      'invalid PVE ticket',
    )
  })

  test('the API rejects an expired ticket', async () => {
    let realMs = 0
    const lab = await start({}, { getWallClockStartMs: () => 1_795_200_000_000 }, { realNowMs: () => realMs })
    const form = { username: LAB_API_USER.name, password: LAB_API_USER.password }
    const login = await requestNodeApi(lab, 'pve1', '/access/ticket', { method: 'POST', form, headers: {} })
    const headers = { Cookie: `PVEAuthCookie=${encodeURIComponent((login.data as Row).ticket as string)}` }
    realMs = 7_100_000
    expect((await requestNodeApi(lab, 'pve1', '/version', { headers })).status).toBe(200)
    realMs = 7_300_000
    expect((await requestNodeApi(lab, 'pve1', '/version', { headers })).status).toBe(401)
  })

  test('each route requires its privilege, and lists contain only what the caller may see', async () => {
    const { tokens, headers } = grants('Sys.Audit')
    const lab = await start({}, { tokens })
    const ask = (path: string) => requestNodeApi(lab, 'pve1', path, { headers })
    expect((await ask('/cluster/status')).status).toBe(200)
    const journal = await ask('/nodes/pve1/journal')
    expect([journal.status, journal.reasonPhrase]).toEqual([403, 'Permission check failed (/nodes/pve1, Sys.Syslog)'])
    expect((await ask('/nodes/pve1/apt/update')).status).toBe(403)
    expect((await ask('/nodes/pve1/qemu/100/config')).status).toBe(403)
    expect((await ask('/nodes/pve1/qemu')).data).toEqual([])
    expect((await ask('/nodes/pve1/storage')).data).toEqual([])
    const types = ((await ask('/cluster/resources')).data as Row[]).map(({ type }) => type)
    expect([...new Set(types)].toSorted()).toEqual(['network', 'node'])
    expect((await ask('/access/permissions')).data).toEqual({ '/': { 'Sys.Audit': 1 } })
  })

  test('a grant on a path also applies to the paths below it', async () => {
    const tokens = { 'few@pve!t': { secret: 's', grants: { '/vms/100': ['VM.Audit'] } } }
    const lab = await start({}, { tokens })
    const headers = { Authorization: 'PVEAPIToken=few@pve!t=s' }
    const resources = await requestNodeApi(lab, 'pve1', '/cluster/resources?type=vm', { headers })
    expect((resources.data as Row[]).map(({ id }) => id)).toEqual(['qemu/100'])
    expect((await requestNodeApi(lab, 'pve1', '/cluster/status', { headers })).status).toBe(403)
  })
})

describe('requests', () => {
  test('the API rejects unknown, missing and mistyped parameters and names them', async () => {
    const lab = await start()
    const bad = await requestNodeApi(lab, 'pve1', '/cluster/resources?type=guest&foo=1')
    expect([bad.status, bad.reasonPhrase]).toEqual([400, 'Parameter verification failed.'])
    expect(bad.json).toMatchObject({
      data: null,
      errors: { type: expect.stringContaining('enumeration'), foo: expect.stringContaining('not defined in schema') },
    })
    const missing = await requestNodeApi(lab, 'pve1', '/nodes/pve1/rrddata')
    expect(missing.json).toMatchObject({ errors: { timeframe: expect.stringContaining('missing') } })
    const typed = await requestNodeApi(lab, 'pve1', '/nodes/pve1/tasks?limit=many&errors=perhaps')
    expect(Object.keys((typed.json as { errors: Row }).errors)).toEqual(['limit', 'errors'])
    expect((await requestNodeApi(lab, 'pve1', '/cluster/nothing')).status).toBe(501)
    expect((await requestNodeApi(lab, 'pve1', '/nodes/pve9/status')).reasonPhrase).toContain(
      "hostname lookup 'pve9' failed",
    )
    expect((await requestNodeApi(lab, 'pve1', '/nodes/pve1/qemu/999/config')).status).toBe(500)
  })

  test('a request for another node is proxied, and fails with 595 if that node is unreachable', async () => {
    const lab = await start()
    expect((await requestNodeApi(lab, 'pve1', '/nodes/pve3/status')).status).toBe(200)
    await lab.applyAction({ kind: 'hang', host: 'pve3' })
    const gone = await requestNodeApi(lab, 'pve1', '/nodes/pve3/status')
    expect([gone.status, gone.reasonPhrase, gone.body]).toEqual([595, 'No route to host', ''])
  })

  test('a request for a node that accepts it and does not respond fails with 596', async () => {
    const lab = await start()
    lab.proxmox().setFaults('pve2', { responseMode: 'silent' })
    await lab.applyAction({ kind: 'wedge', host: 'pve3' })
    for (const node of ['pve2', 'pve3']) {
      const reply = await requestNodeApi(lab, 'pve1', `/nodes/${node}/status`)
      expect([reply.status, reply.reasonPhrase, reply.body]).toEqual([596, 'Connection timed out', ''])
    }
  })

  test('older Proxmox versions have fewer fields and routes', async () => {
    const lab = await start({ version: '8.4' })
    expect((await requestNodeApi(lab, 'pve1', '/version')).data).toMatchObject({ release: '8.4' })
    expect((await rows(lab, 'pve1', '/cluster/ha/status/current')).some(({ type }) => type === 'fencing')).toBe(false)
    expect((await requestNodeApi(lab, 'pve1', '/cluster/ha/rules')).status).toBe(501)
    expect((await requestNodeApi(lab, 'pve1', '/cluster/ha/groups')).data).toEqual([])
    const form = { 'resource-mode': 'freeze' }
    const disarm = await requestNodeApi(lab, 'pve1', '/cluster/ha/status/disarm-ha', { method: 'POST', form })
    expect(disarm.status).toBe(501)
    expect((await requestNodeApi(lab, 'pve1', '/nodes/pve1/journal?unit=x')).status).toBe(400)
    expect((await rows(lab, 'pve1', '/nodes/pve1/qemu'))[0]).not.toHaveProperty('memhost')
  })
})

describe('a cluster with failures', () => {
  test('an isolated node reports its own view and stale resources, and rejects writes', async () => {
    const lab = await start({ qdevice: undefined } as unknown as Partial<ClusterSpec>, {}, { timeScale: TIME_SCALE })
    await lab.applyAction({ kind: 'partition', host: 'pve4' })
    expect(await lab.waitUntil((state) => !state.clusters[0]!.nodes[3]!.quorate, 10_000)).toBe(true)
    const online = async (node: string) =>
      (await rows(lab, node, '/cluster/status')).filter((row) => row.online === 1).map(({ name }) => name)
    expect(await online('pve1')).toEqual(['pve1', 'pve2', 'pve3'])
    expect(await online('pve4')).toEqual(['pve4'])
    expect((await rows(lab, 'pve4', '/cluster/status'))[0]).toMatchObject({ type: 'cluster', quorate: 0 })
    const web = (await rows(lab, 'pve4', '/cluster/resources?type=vm')).find(({ vmid }) => vmid === 100)
    expect(web).toMatchObject({ node: 'pve1', status: 'running' })
    const write = await requestNodeApi(lab, 'pve4', '/nodes/pve4/qemu/104/status/start', { method: 'POST', form: {} })
    expect([write.status, write.reasonPhrase]).toEqual([500, expect.stringContaining('Permission denied')])
    const replication = await requestNodeApi(lab, 'pve4', '/nodes/pve4/replication')
    expect([replication.status, replication.reasonPhrase]).toEqual([
      500,
      expect.stringMatching(/^cfs-lock .* no quorum!$/),
    ])
    expect((await rows(lab, 'pve1', '/cluster/ha/status/current'))[0]).toMatchObject({ quorate: 1 })
  })

  test('when a node hangs, its resources go stale, HA fences it, and its guest starts elsewhere', async () => {
    const lab = await start({}, {}, { timeScale: TIME_SCALE })
    await lab.applyAction({ kind: 'hang', host: 'pve2' })
    expect(await lab.waitUntil((state) => !state.clusters[0]!.nodes[0]!.members.includes('pve2'), 10_000)).toBe(true)
    const nodes = await rows(lab, 'pve1', '/nodes')
    expect(nodes.find(({ node }) => node === 'pve2')).toMatchObject({ status: 'offline' })
    const moved = await lab.waitUntil(
      (state) =>
        state.clusters[0]!.guests.some(({ id, node, running }) => id === 'qemu/101' && node !== 'pve2' && running),
      20_000,
    )
    expect(moved).toBe(true)
    const services = (await rows(lab, 'pve1', '/cluster/ha/status/current')).filter(({ type }) => type === 'service')
    expect(services.find(({ sid }) => sid === 'vm:101')).toMatchObject({ state: 'started' })
    const log = (await requestNodeApi(lab, 'pve1', '/nodes/pve1/journal?lastentries=100')).data as string[]
    expect(log.join('\n')).toContain("fencing: acknowledged - got agent lock for node 'pve2'")
    expect(log.join('\n')).toContain("recover service 'vm:101' from fenced node 'pve2'")
  })

  test('the cluster still reports quorum after losing its QDevice', async () => {
    const lab = await start()
    const state = async () => ((await requestNodeApi(lab, 'pve1', '/cluster/config/qdevice')).data as Row).State
    expect(await state()).toBe('Connected')
    await lab.applyAction({ kind: 'qdevice-down' })
    expect(await state()).toBe('Connect failed')
    expect((await rows(lab, 'pve1', '/cluster/status'))[0]).toMatchObject({ quorate: 1 })
    await lab.applyAction({ kind: 'qdevice-daemon-stop', host: 'pve1' })
    expect((await requestNodeApi(lab, 'pve1', '/cluster/config/qdevice')).data).toEqual({})
    expect(((await requestNodeApi(lab, 'pve2', '/cluster/config/qdevice')).data as Row).State).toBe('Connect failed')
    const network = await reserveSubnet()
    const bare = await start({ qdevice: undefined } as unknown as Partial<ClusterSpec>, {}, { network })
    expect((await requestNodeApi(bare, 'pve1', '/cluster/config/qdevice')).data).toEqual({})
  })

  test('storage is inactive while its server is down, and full storage is reported as full', async () => {
    const lab = await start()
    const nas = async () => (await rows(lab, 'pve1', '/nodes/pve1/storage')).find(({ storage }) => storage === 'nas')!
    await lab.applyAction({ kind: 'storage-full', storage: 'nas' })
    expect((await nas()).used_fraction).toBeGreaterThan(0.95)
    await lab.applyAction({ kind: 'hang', host: 'nas' })
    expect(await nas()).toMatchObject({ active: 0, total: 0 })
  })
})

test('the API lists or omits disabled items in the same way as Proxmox', async () => {
  const lab = await start({
    replications: [{ id: '102-0', target: 'pve3', disabled: true }],
    backupJobs: [{ id: 'old', schedule: '02:00', storage: 'nas', vmids: [100], enabled: false }],
    storages: [{ name: 'local' }, { name: 'nas', shared: true, disabled: true }],
  })
  expect(await rows(lab, 'pve2', '/nodes/pve2/replication')).toMatchObject([{ id: '102-0', disable: 1, fail_count: 0 }])
  const uncovered = (await rows(lab, 'pve1', '/cluster/backup-info/not-backed-up')).map(({ vmid }) => vmid)
  expect([uncovered.includes(100), uncovered.includes(101)]).toEqual([false, true])
  const storages = await rows(lab, 'pve1', '/nodes/pve1/storage')
  expect(storages.find(({ storage }) => storage === 'nas')).toMatchObject({ enabled: 0, active: 0 })
  const listed = (await rows(lab, 'pve1', '/cluster/resources?type=storage')).map(({ storage }) => storage)
  expect([...new Set(listed)]).toEqual(['local'])
})

describe('write operations', () => {
  test.each([
    ['9.2', '/vms/102', 'VM.Replicate'],
    ['8.4', '/storage', 'Datastore.Allocate'],
  ] as const)(
    'on Proxmox %s, running a replication immediately requires a grant on %s of %s',
    async (version, path, privilege) => {
      const token = (grants: Record<string, string[]>) => ({ secret: 's', grants })
      const tokens = { 'one@pve!t': token({ [path]: [privilege] }), 'two@pve!t': token({ '/': ['Sys.Audit'] }) }
      const lab = await start({ version }, { tokens })
      const ask = (name: string) => {
        const headers = { Authorization: `PVEAPIToken=${name}@pve!t=s` }
        return requestNodeApi(lab, 'pve2', '/nodes/pve2/replication/102-0/schedule_now', {
          method: 'POST',
          form: {},
          headers,
        })
      }
      expect((await ask('one')).status).toBe(200)
      expect((await ask('two')).reasonPhrase).toBe(`Permission check failed (${path}, ${privilege})`)
    },
  )

  test('starting a guest creates a task that later finishes', async () => {
    const lab = await start({}, {}, { timeScale: TIME_SCALE })
    const begun = await requestNodeApi(lab, 'pve4', '/nodes/pve4/qemu/104/status/start', { method: 'POST', form: {} })
    const upid = begun.data as string
    expect(upid).toMatch(/^UPID:pve4:[0-9A-F]{8}:[0-9A-F]{8}:[0-9A-F]{8}:qmstart:104:watchdog@pve!lab:$/)
    const status = async () =>
      (await requestNodeApi(lab, 'pve4', `/nodes/pve4/tasks/${encodeURIComponent(upid)}/status`)).data as Row
    await expect.poll(status).toMatchObject({ status: 'stopped', exitstatus: 'OK' })
    expect((await rows(lab, 'pve4', '/nodes/pve4/qemu'))[0]).toMatchObject({ vmid: 104, status: 'running' })
    const again = await requestNodeApi(lab, 'pve4', '/nodes/pve4/qemu/104/status/start', { method: 'POST', form: {} })
    const failed = await requestNodeApi(
      lab,
      'pve4',
      `/nodes/pve4/tasks/${encodeURIComponent(again.data as string)}/status`,
    )
    expect(failed.data).toMatchObject({ exitstatus: 'VM 104 already running' })
    const errors = await rows(lab, 'pve4', '/nodes/pve4/tasks?errors=1&source=all')
    expect(errors.map((row) => row.upid)).toEqual([again.data])
  })

  test('a backup of several guests is one task, whose log has the result for each guest', async () => {
    const lab = await start()
    await lab.applyAction({ kind: 'backup-fail' })
    const tasks = await rows(lab, 'pve1', '/cluster/tasks')
    const job = tasks.find(({ type, node }) => type === 'vzdump' && node === 'pve2')
    expect(job).toMatchObject({ id: '', status: 'job errors' })
    const log = await rows(lab, 'pve1', `/nodes/pve2/tasks/${encodeURIComponent(job?.upid as string)}/log?limit=500`)
    expect(log.map(({ t }) => t)).toEqual([
      'INFO: Starting Backup of VM 101 (qemu)',
      'ERROR: Backup of VM 101 failed - no space left on device',
      'INFO: Starting Backup of VM 102 (qemu)',
      'ERROR: Backup of VM 102 failed - no space left on device',
      'TASK ERROR: job errors',
    ])
  })

  test('the API can disarm and arm HA and reboot a node, which keeps the journal of its previous boot', async () => {
    const lab = await start({}, {}, { timeScale: TIME_SCALE })
    const form = { 'resource-mode': 'freeze' }
    expect(
      (await requestNodeApi(lab, 'pve1', '/cluster/ha/status/disarm-ha', { method: 'POST', form })).data,
    ).toBeNull()
    const armed = async () =>
      (await rows(lab, 'pve1', '/cluster/ha/status/current')).find(({ type }) => type === 'fencing')?.['armed-state']
    await expect.poll(armed).toBe('disarmed')
    expect((await requestNodeApi(lab, 'pve1', '/cluster/ha/status/arm-ha', { method: 'POST', form: {} })).status).toBe(
      200,
    )
    expect(await armed()).toBe('armed')
    const cursor = ((await requestNodeApi(lab, 'pve3', '/nodes/pve3/journal?lastentries=1')).data as string[]).at(-1)!
    const reboot = { method: 'POST', form: { command: 'reboot' } } as const
    expect((await requestNodeApi(lab, 'pve3', '/nodes/pve3/status', reboot)).data).toBeNull()
    await lab.waitUntil((state) => state.hosts[2]!.state === 'booting', 5_000)
    await lab.waitUntil((state) => state.hosts[2]!.state === 'up', 5_000)
    await lab.waitUntilSynced()
    const heard = await requestNodeApi(lab, 'pve3', `/nodes/pve3/journal?startcursor=${encodeURIComponent(cursor)}`)
    const lines = heard.data as string[]
    expect(heard.headers['content-encoding']).toBe('gzip')
    expect(lines).toContain('-- Reboot --')
    expect(lines.join('\n')).toContain('pve3 systemd-journald[52]: Journal stopped')
    const boot = (text: string | undefined) => /;b=([0-9a-f]{32});/.exec(text ?? '')?.[1]
    expect(boot(lines.at(-1))).not.toBe(boot(cursor))
    expect((await requestNodeApi(lab, 'pve1', '/nodes/pve1/wakeonlan', { method: 'POST', form: {} })).status).toBe(500)
    expect((await requestNodeApi(lab, 'pve1', '/nodes/pve2/config')).data).toEqual({})
    const woken = await requestNodeApi(lab, 'pve1', '/nodes/pve2/wakeonlan', { method: 'POST', form: {} })
    expect(woken.status).toBe(500)
    expect(woken.body).toContain("No wake on LAN MAC address defined for 'pve2'!")
  })

  test('RRD data is the same on every request', async () => {
    const lab = await start({}, { getWallClockStartMs: () => 1_795_200_000_000 }, { realNowMs: () => 0 })
    const hour = '/nodes/pve1/rrddata?timeframe=hour'
    const [one, two] = [await rows(lab, 'pve1', hour), await rows(lab, 'pve2', hour)]
    expect(one).toEqual(two)
    expect(one).toHaveLength(60)
    const [average, most] = [one.at(-1)!, (await rows(lab, 'pve1', `${hour}&cf=MAX`)).at(-1)!]
    expect(most.cpu).toBeGreaterThan(average.cpu as number)
    expect(await rows(lab, 'pve1', '/nodes/pve1/rrddata?timeframe=year')).toHaveLength(1_460)
  })
})

test('a node with clock skew reports its own time', async () => {
  const lab = await start({}, { getWallClockStartMs: () => 1_795_200_000_000 }, { realNowMs: () => 0 })
  await lab.applyAction({ kind: 'clock-skew', host: 'pve2', skewMs: 90_000 })
  const [right, wrong] = [await requestNodeApi(lab, 'pve1', '/version'), await requestNodeApi(lab, 'pve2', '/version')]
  expect(Date.parse(wrong.headers.date!) - Date.parse(right.headers.date!)).toBe(90_000)
})

test('an LRM reports its shutdown or reboot mode while its node is still up', async () => {
  const lab = await start({}, {}, { realNowMs: () => 0 })
  await lab.applyAction({ kind: 'reboot', host: 'pve2' })
  await lab.applyAction({ kind: 'node-maintenance', host: 'pve3' })
  const status = async (id: string) =>
    (await rows(lab, 'pve1', '/cluster/ha/status/current')).find((row) => row.id === id)?.status
  expect(await status('lrm:pve2')).toMatch(/^pve2 \(restart mode, /)
  expect(await status('lrm:pve3')).toMatch(/^pve3 \(maintenance mode, /)
})

describe('injected API faults', () => {
  test('the API can return HTML, truncated or invalid JSON, 401, another version, slow responses and long journals', async () => {
    const lab = await start()
    const api = lab.proxmox()
    api.setFaults('pve1', { responseMode: 'html' })
    expect((await requestNodeApi(lab, 'pve1', '/version')).body).toContain('<html>')
    api.setFaults('pve1', { responseMode: 'not-json' })
    expect((await requestNodeApi(lab, 'pve1', '/version')).json).toBeUndefined()
    api.setFaults('pve1', { responseMode: 'cut-off' })
    await expect(requestNodeApi(lab, 'pve1', '/version')).rejects.toThrow()
    api.setFaults('pve1', { responseMode: 'unauthorized', only: '/cluster' })
    expect((await requestNodeApi(lab, 'pve1', '/cluster/status')).status).toBe(401)
    expect((await requestNodeApi(lab, 'pve1', '/version')).status).toBe(200)
    api.setFaults('pve1', { version: '7.4', reportedClusterName: 'other' })
    expect((await requestNodeApi(lab, 'pve1', '/version')).data).toMatchObject({ release: '7.4' })
    expect((await rows(lab, 'pve1', '/cluster/status'))[0]).toMatchObject({ name: 'other' })
    api.setFaults('pve1', { journalPaddingLines: 20_000 })
    expect(
      ((await requestNodeApi(lab, 'pve1', '/nodes/pve1/journal?since=0')).data as string[]).length,
    ).toBeGreaterThan(20_000)
    expect((await requestNodeApi(lab, 'pve2', '/version')).status).toBe(200)
    expect(api.calls().at(-1)).toEqual({ node: 'pve2', httpMethod: 'GET', path: '/version', status: 200 })
  })

  test('an unresponsive or slow node sends no response and does not delay stopping the lab', async () => {
    const lab = await start()
    lab.proxmox().setFaults('pve1', { responseMode: 'silent' })
    lab.proxmox().setFaults('pve2', { responseDelayMs: 20_000 })
    const waiting = [requestNodeApi(lab, 'pve1', '/version'), requestNodeApi(lab, 'pve2', '/version')]
    expect((await requestNodeApi(lab, 'pve3', '/version')).status).toBe(200)
    const ended = Promise.allSettled(waiting)
    await lab.stop()
    expect((await ended).map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  })
})
