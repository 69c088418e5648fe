import { AsyncLocalStorage } from 'node:async_hooks'
import { DatabaseSync } from 'node:sqlite'
import { expect } from 'vitest'
import type { RunningDaemon } from '../../../src/app/daemon.ts'
import { configuredClusters } from '../../../src/app/proxmox/configured-clusters.ts'
import { Endpoint } from '../../../src/clients/proxmox/api/endpoint.ts'
import { createIgnoreFilter } from '../../../src/core/alerts/routing/ignoring.ts'
import { buildRoles } from '../../../src/core/audit/access/role-commands.ts'
import { DAY_MS } from '../../../src/core/time.ts'
import { listProblemViews } from '../../../src/http/views/problems.ts'
import { LAB_ROOT } from '../../../src/lab/servers/pve/access-control.ts'
import { createNodeHealth } from '../../../src/lab/world/cluster/node-health.ts'
import type { Guest, Node } from '../../../src/lab/world/cluster/types.ts'
import { stateFilePath } from '../../../src/store/state-directory.ts'
import { configurationOf, LATE, type Layout, STRIP, usualSurroundings } from './layout.ts'
import { MINUTE_MS, Site } from './site.ts'
import { Watchdog } from './watchdog.ts'

export const FOUNDERS = ['pve1', 'pve2', 'pve3']
/** The machines that join later. Proxmox cannot rename a member, so a rename is a removal and a join. */
const SPARES = ['pve4', 'pve5']
const LAYOUT: Layout = { nodes: [...FOUNDERS, ...SPARES], version: '8.4' }
const USER = 'monitor@pve'

/** Selects what is remembered of the site. The histories of events and alerts are left out, because they end by age. */
const ROW_QUERIES = [
  'select * from entity',
  "select * from kept where kind != 'past-problem'",
  ...['journal_piece', 'seen_node', 'judged_reboot'].map((table) => `select distinct cluster, node from ${table}`),
]

/** The parts of the configuration file that the owner changes. */
type Settings = { nodes: readonly string[]; token: string; cluster: string; strip: string }

/** A site, the watchdog that runs there all year, and what its owner can do. */
export class Year {
  readonly site: Site
  readonly #machines: ReadonlyMap<string, Node>
  readonly #settings: Settings = { nodes: FOUNDERS, token: 'first', cluster: 'main', strip: STRIP.name }
  readonly #device = { ...STRIP }
  readonly #secrets = new Map<string, string>()
  #newInstallation: Watchdog | undefined

  constructor() {
    const usual = usualSurroundings(LAYOUT)
    const clusters = usual.world.clusters?.map((cluster) => ({
      ...cluster,
      ceph: false,
      storages: cluster.storages?.filter(({ name }) => name !== 'slow'),
      guests: cluster.guests?.flatMap((guest) =>
        guest.vmid === LATE ? [] : { ...guest, node: FOUNDERS.includes(guest.node) ? guest.node : 'pve3' },
      ),
    }))
    const hosts = usual.world.hosts.map((host) =>
      SPARES.includes(host.name) ? { ...host, initialState: 'standby' as const } : host,
    )
    const world = { ...usual.world, hosts, clusters }
    const surroundings = { ...usual, world, devices: [this.#device], configure: () => this.#configure() }
    this.site = new Site({ ...LAYOUT, surroundings }, 0)
    // The judge of the nights expects a site that does not change. Here, nothing calls for an action.
    this.site.observer = { inspect() {}, change: (change) => this.site.fault(`the watchdog sent ${change}`) }
    this.#machines = new Map(this.site.cluster.nodes.map((node) => [node.name, node]))
    for (const name of SPARES) this.deleteNode(name)
    this.#sendConfiguredToken()
    this.#callAsRoot('POST', '/access/users', { userid: USER })
    for (const { name, privileges } of this.#listRoles())
      this.#callAsRoot('POST', '/access/roles', { roleid: name, privs: privileges.join(',') })
    this.createToken('first')
  }

  get daemon(): RunningDaemon {
    return this.site.watchdog.daemon as RunningDaemon
  }

  get ruleCount(): number {
    return this.daemon.alerting.silences().length
  }

  close(): void {
    this.#newInstallation?.close()
    this.site.watchdog.close()
  }

  /** Passes `minutes`, or fails unless `isOver` holds within that time. */
  async wait(minutes: number, isOver?: () => boolean): Promise<void> {
    const isReached = await this.site.pass(minutes * MINUTE_MS, isOver)
    expect([this.site.faults, isReached], this.#diaryTail()).toEqual([[], isOver !== undefined])
  }

  /** Skips a quiet stretch. The processes are suspended instead of restarted, so that they keep what is in memory. */
  async skip(days: number): Promise<void> {
    const machines = [this.site.watchdog, this.#newInstallation].flatMap((watchdog) => watchdog?.machine ?? [])
    for (const machine of machines) machine.pause(false)
    await this.site.pass(days * DAY_MS)
    for (const machine of machines) machine.resume()
    await this.wait(2)
  }

  async ask(what: string, question: (daemon: RunningDaemon) => Promise<unknown>): Promise<void> {
    let answer: unknown
    void this.site.ask(what, question).then((value) => (answer = value))
    await this.wait(1, () => answer !== undefined)
    expect(answer).toMatchObject({ ok: true })
  }

  async edit(changes: Partial<Settings>): Promise<void> {
    this.#device.name = Object.assign(this.#settings, changes).strip
    await this.ask('reload', (daemon) => daemon.reload())
  }

  async joinNode(name: string): Promise<void> {
    const node = this.#machines.get(name) ?? expect.unreachable()
    const health = createNodeHealth()
    for (const disk of health.disks) disk.replacements = this.site.time.nowMs
    this.site.atThisMoment(() => this.site.cluster.nodes.push(Object.assign(node, { health, peers: {} })))
    this.site.act({ kind: 'press-power-button', host: name })
    await this.wait(3)
  }

  /** Follows Proxmox's procedure: the node is shut down, and then removed with `pvecm delnode`. */
  async removeNode(name: string): Promise<void> {
    this.site.act({ kind: 'shutdown', host: name })
    await this.wait(3)
    this.deleteNode(name)
    await this.waitForAlert(`PveNodeLeft/main/${name}`)
  }

  deleteNode(name: string): void {
    const { nodes, ha } = this.site.atThisMoment(() => this.site.cluster)
    nodes.splice(nodes.indexOf(this.#machines.get(name) ?? expect.unreachable()), 1)
    for (const { peers } of nodes) delete peers[name]
    delete ha.nodeStates[name]
  }

  /** Puts a VM with a full disk under the ID 107, in place of any other. The same `name` makes the same VM. */
  setGuest(name: string | undefined, node = 'pve1'): void {
    const { guests } = this.site.atThisMoment(() => this.site.cluster)
    const index = guests.findIndex(({ vmid }) => vmid === 107)
    if (index >= 0) guests.splice(index, 1)
    if (name === undefined) return
    const model = structuredClone(guests.find((guest) => guest.name === 'app') as Guest)
    guests.push({ ...model, id: 'qemu/107', vmid: 107, name, node, seed: name, addresses: [] })
    this.site.act({ kind: 'guest-disk-full', guest: name })
  }

  /** Creates a token with the roles that `setup proxmox` grants on Proxmox VE 8. */
  createToken(name: string): void {
    const { value } = this.#callAsRoot('POST', `/access/users/${USER}/token/${name}`) as { value: string }
    this.#secrets.set(name, value)
    for (const { name: roles, path, propagate } of this.#listRoles()) {
      const grantees = { users: USER, tokens: `${USER}!${name}` }
      this.#callAsRoot('PUT', '/access/acl', { path, roles, ...grantees, propagate: `${Number(propagate)}` })
    }
  }

  deleteToken(name: string): void {
    this.#callAsRoot('DELETE', `/access/users/${USER}/token/${name}`)
  }

  /** Version 9 drops `VM.Monitor` from every role when it reads user.cfg. */
  upgradeProxmox(): void {
    const { roles } = this.site.api.accessControl
    for (const [name, privileges] of roles)
      roles.set(
        name,
        privileges.filter((privilege) => privilege !== 'VM.Monitor'),
      )
    Object.assign(this.site.cluster, { version: '9.2' })
  }

  /** Runs the `pveum` commands that a message has in backquotes. */
  runAdvisedCommands(message: string): void {
    for (const command of message.split('`')[1]?.split('; ') ?? expect.unreachable()) {
      const [, kind, , subject = '', ...words] = command.replaceAll("'", '').split(' ')
      const flags = words.flatMap((word, index) => (word.startsWith('--') ? [[word.slice(2), words[index + 1]]] : []))
      const { roles = '', ...options } = Object.fromEntries(flags) as Record<string, string>
      if (kind === 'role') this.#callAsRoot('POST', '/access/roles', { roleid: subject, ...options })
      else
        for (const role of roles.split(','))
          this.#callAsRoot('PUT', '/access/acl', { path: subject, roles: role, ...options })
    }
  }

  /** Waits for an alert to fire, and ignores it. */
  async ignore(alertname: string): Promise<void> {
    const find = () =>
      this.daemon.alerting.list({ status: 'firing', limit: 100 }).find(({ labels }) => labels.alertname === alertname)
    await this.wait(70, () => find() !== undefined)
    expect(this.daemon.alerting.ignore(find()?.id ?? 0, 'anna', '')).toMatchObject({ ok: true })
  }

  /** Waits until the condition of an alert holds, and returns its message. */
  async waitForAlert(key: string): Promise<string> {
    await this.wait(20, () => this.listAlerts().includes(key))
    return this.daemon.state().alerts[key]?.raised?.sentence ?? ''
  }

  /** Lists the alerts whose conditions hold, including those whose delay has not passed. */
  listAlerts(daemon = this.daemon): string[] {
    const isIgnored = createIgnoreFilter(daemon.alerting.silences())
    return Object.values(daemon.state().alerts)
      .filter(({ state, overSince, fired }) => state !== 'quiet' && !overSince && !(fired && isIgnored(fired.labels)))
      .map(({ key }) => key)
      .sort()
  }

  /**
   * Installs a second watchdog, and expects both to find the same. After a quiet month, in which the delays of all alerts
   * pass, both must also list the same problems. Returns what they have found.
   */
  async compareWithNewInstallation(): Promise<string[]> {
    const fresh = new Watchdog(this.site, { bootMs: 0 })
    this.#newInstallation = fresh
    await fresh.start()
    const expectSame = async (report: (daemon: RunningDaemon) => string[]) => {
      const getReports = () => [this.daemon, fresh.daemon as RunningDaemon].map(report)
      for (let minute = 0; minute < 20 && new Set(getReports().map(String)).size > 1; minute += 1) await this.wait(1)
      expect(getReports()[0], this.#diaryTail()).toEqual(getReports()[1])
    }
    await this.wait(2)
    await expectSame((daemon) => this.listAlerts(daemon))
    const alerts = this.listAlerts()
    await this.skip(30)
    await expectSame((daemon) =>
      listProblemViews(daemon)
        .map(({ severity, title }) => `${severity} ${title}`)
        .sort(),
    )
    fresh.remove()
    this.#newInstallation = undefined
    return alerts
  }

  /** Returns the stored rows as text. It restarts the watchdog, because the file is locked while that runs. */
  async listStoredRows(): Promise<string[]> {
    const file = stateFilePath(this.site.watchdog.configuration().stateDirectory)
    this.site.kill(2_000)
    const database = new DatabaseSync(file)
    const rows = ROW_QUERIES.flatMap((sql) => database.prepare(sql).all())
    database.close()
    await this.wait(1)
    return rows.map((row) => Object.values(row).join(' '))
  }

  #diaryTail(): string {
    return this.site.diary.slice(-25).join('\n')
  }

  #listRoles() {
    const { features } = configuredClusters(this.site.watchdog.configuration())[0] ?? expect.unreachable()
    return buildRoles({ features, major: 8 })
  }

  #callAsRoot(method: string, path: string, parameters: Readonly<Record<string, string>> = {}): unknown {
    const { accessControl } = this.site.api
    const caller = { user: LAB_ROOT.name, tokenId: undefined, grants: accessControl.user(LAB_ROOT.name)?.grants ?? {} }
    return accessControl.serve(method, path, parameters, caller, this.site.cluster.version)
  }

  /** The simulated sockets send the lab's own token. Here, a client keeps the one that was configured at its first call. */
  #sendConfiguredToken(): void {
    const { api, sockets } = this.site
    const tokens = new WeakMap<Endpoint, string>()
    const current = new AsyncLocalStorage<string>()
    const getToken = (endpoint: Endpoint) =>
      tokens.get(endpoint) ?? (tokens.set(endpoint, this.#settings.token).get(endpoint) as string)
    const call: Endpoint['callText'] = sockets.replace(
      Endpoint.prototype,
      'callText',
      function (this: Endpoint, ...parameters) {
        return current.run(getToken(this), () => call.apply(this, parameters))
      },
    )
    const serve: typeof api.serve = sockets.replace(api, 'serve', (node, request, ...rest) => {
      const token = current.getStore() ?? ''
      request.headers.authorization = `PVEAPIToken=${USER}!${token}=${this.#secrets.get(token)}`
      return serve.call(api, node, request, ...rest)
    })
  }

  #configure(): object {
    const { nodes, token, cluster, strip } = this.#settings
    const all = configurationOf(LAYOUT, 'act', '') as { hosts: { name: string; power: object[] }[] }
    const own = configurationOf({ ...LAYOUT, nodes }, 'act', '') as { proxmox: object[]; powerDevices: object[] }
    return {
      ...own,
      powerDevices: own.powerDevices.map((device) => ({ ...device, name: strip })),
      hosts: all.hosts
        .filter(({ name }) => nodes.includes(name))
        .map((host) => ({ ...host, cluster, power: host.power.map((outlet) => ({ ...outlet, device: strip })) })),
      proxmox: own.proxmox.map((entry) => ({
        ...entry,
        cluster,
        token: { id: `${USER}!${token}`, secret: { env: 'TOKEN' } },
      })),
    }
  }
}
