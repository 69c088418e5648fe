import { createWorld, findNode, type World } from '../world/index.ts'
import { type ApplicationServer, serveApplication } from './application-server.ts'
import { type ApiRequestHandler, type HostServer, serveHost } from './host-server.ts'
import type { DeviceEnvironment } from './kasa/device.ts'
import { StripServer } from './kasa/strip-server.ts'
import { Lab } from './lab.ts'
import { LabClock } from './lab-clock.ts'
import { LabError } from './lab-error.ts'
import { Listener } from './listener.ts'
import { assignAddresses, DEFAULT_LAB_PORTS, LAB_CREDENTIALS, type LabOptions, type LabPorts } from './options.ts'
import { openBackupServer } from './pbs/lab-setup.ts'
import { NodeWallClock } from './pve/node-wall-clock.ts'
import { PveApi } from './pve/pve-api.ts'
import type { SwitchServer } from './switches/switch-server.ts'
import { UpsdServer } from './upsd/upsd-server.ts'

/**
 * Creates the simulated world that `spec` describes, serves it on loopback sockets and starts its clock. If that fails,
 * for example because a port is in use, it closes everything and throws `LabError`.
 */
export async function startLab(options: LabOptions): Promise<Lab> {
  const { timeScale = 1, realNowMs = () => performance.now() } = options
  if (!(timeScale > 0 && timeScale <= 10_000)) {
    throw new LabError('bad-options', `the time scale must be above 0 and at most 10000, not ${timeScale}`)
  }
  const world = createWorld(options.spec)
  const addresses = assignAddresses(options)
  const ports = { ...DEFAULT_LAB_PORTS, ...options.ports }
  // Each cluster node uses the address of its host.
  for (const { nodes } of world.clusters) for (const node of nodes) node.address = requireAddress(addresses, node.name)
  const startedServers: { stop(): Promise<void> }[] = []
  try {
    const gateway = await openGateway(requireAddress(addresses, 'gateway'), ports.gateway)
    startedServers.push(gateway)
    const hosts = new Map<string, HostServer>()
    const strips = new Map<string, StripServer>()
    const switches = new Map<string, SwitchServer>()
    const applications: ApplicationServer[] = []
    const clock = new LabClock(timeScale, world.nowMs, realNowMs)
    const { getWallClockStartMs = Date.now, wallClockScale = timeScale } = options.proxmox ?? {}
    const wallClock = new NodeWallClock(getWallClockStartMs(), world.nowMs, wallClockScale)
    const pve = createProxmoxApi(options, world, wallClock, () => lab)
    const pbs = await openBackupServer(addresses.pbs, options.backupServerPort, wallClock, () => lab)
    if (pbs !== undefined) startedServers.push(pbs)
    const upsd = await openUpsd(world, addresses, ports.upsd, () => lab)
    if (upsd !== undefined) startedServers.push(upsd)
    const lab: Lab = new Lab(world, clock, { hosts, strips, switches, applications, gateway, pve, upsd, pbs })
    startedServers.push(lab)
    for (const { name } of world.hosts) {
      const serveApi: ApiRequestHandler = (request, response, isResponding) =>
        pve.serve(name, request, response, isResponding)
      const isNode = findNode(world, name) !== undefined
      const address = requireAddress(addresses, name)
      hosts.set(name, await serveHost(name, address, ports, isNode ? serveApi : undefined, pve.getCertificate(name)))
    }
    for await (const server of openApplications(world, addresses)) applications.push(server)
    await openStrips({ world, addresses, ports, options, realNowMs, lab, strips, switches, startedServers })
    lab.notifyChanged()
    await lab.waitUntilSynced()
    return lab
  } catch (error) {
    await Promise.all(startedServers.map((server) => server.stop()))
    throw error
  }
}

async function* openApplications(world: World, addresses: Readonly<Record<string, string>>) {
  for (const cluster of world.clusters) {
    for (const guest of cluster.guests) {
      if (guest.webPage === undefined) continue
      yield serveApplication(world, cluster, guest, guest.webPage, requireAddress(addresses, guest.name))
    }
  }
}

/**
 * Starts upsd if the lab has a UPS. `lab` is a getter, because the `Lab` object is created after this call but before
 * the first request arrives.
 */
async function openUpsd(
  world: World,
  addresses: Readonly<Record<string, string>>,
  port: number,
  lab: () => Lab,
): Promise<UpsdServer | undefined> {
  if (world.upses.length === 0) return undefined
  const deps = { world, advanceToNow: () => lab().advanceToNow(), onChange: () => lab().notifyChanged() }
  return UpsdServer.open(requireAddress(addresses, 'upsd'), port, deps)
}

/**
 * Creates the emulated Proxmox API. `lab` is a getter, because the `Lab` object is created after this call but before
 * the first request arrives.
 */
function createProxmoxApi(options: LabOptions, world: World, wallClock: NodeWallClock, lab: () => Lab): PveApi {
  const proxmoxOptions = options.proxmox ?? {}
  return new PveApi(
    { world, wallClock, advanceToNow: () => lab().advanceToNow(), onWorldChange: () => lab().notifyChanged() },
    proxmoxOptions,
  )
}

type OpenStripsOptions = {
  readonly world: World
  readonly addresses: Readonly<Record<string, string>>
  readonly ports: LabPorts
  readonly options: LabOptions
  readonly realNowMs: () => number
  readonly lab: Lab
  readonly strips: Map<string, StripServer>
  readonly switches: Map<string, SwitchServer>
  readonly startedServers: { stop(): Promise<void> }[]
}

async function openStrips(setup: OpenStripsOptions): Promise<void> {
  const { world, options, lab, realNowMs } = setup
  const { random = Math.random, transport = 'klap-v2', credentials = LAB_CREDENTIALS } = options
  const environment: DeviceEnvironment = {
    world,
    realNowMs,
    randomBytes: (count) => Buffer.from(Array.from({ length: count }, () => Math.floor(random() * 256))),
    advanceToNow: () => lab.advanceToNow(),
    onChange: () => lab.notifyChanged(),
  }
  for (const strip of world.strips) {
    const address = requireAddress(setup.addresses, strip.name)
    if (options.switchServer !== undefined) {
      const server = new options.switchServer({ ...environment, strip }, { ...credentials, username: 'admin' })
      setup.switches.set(strip.name, await server.listen(address, setup.ports.klap))
      continue
    }
    const server = await StripServer.open(strip, environment, {
      address,
      ports: setup.ports,
      model: options.kasaModel,
      transport,
      credentials,
    })
    setup.startedServers.push(server)
    setup.strips.set(strip.name, server)
  }
}

/**
 * Starts the simulated gateway, which the watchdog probes to check its own network. It only accepts connections, which
 * is enough for a TCP probe.
 */
function openGateway(address: string, port: number): Promise<Listener> {
  return Listener.open(address, port, (socket) => socket.resume())
}

function requireAddress(addresses: Readonly<Record<string, string>>, name: string): string {
  const address = addresses[name]
  if (address === undefined) throw new LabError('bad-options', `there is no address for ${name}`)
  return address
}
