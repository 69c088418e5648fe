import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { findApplicationFailure } from '../world/cluster/applications.ts'
import type { WebPageSpec } from '../world/cluster/spec.ts'
import type { Application, Cluster, Guest } from '../world/cluster/types.ts'
import type { World } from '../world/index.ts'
import { LabError } from './lab-error.ts'
import { Listener } from './listener.ts'

const LOGIN_PATH = '/login'
const LAB_PORT_OFFSET = 20_000

/** The web server of a guest's application. Its port is closed while the application does not work. */
export type ApplicationServer = {
  readonly cluster: Cluster
  readonly guest: Guest
  readonly name: string
  readonly address: string
  readonly port: number
  /** The port that the real application has. */
  readonly usualPort: number
  follow(): Promise<void>
  stop(): Promise<void>
}

/** Serves a guest's `webPage`, and gives the simulated guest that address and application. */
export async function serveApplication(
  world: World,
  cluster: Cluster,
  guest: Guest,
  page: WebPageSpec,
  address: string,
): Promise<ApplicationServer> {
  const webServer = createServer((request, response) => respond(guest, page, request, response))
  const listener = await listenOnFreePort(address, page.port, (socket) => webServer.emit('connection', socket))
  const { port } = listener
  guest.addresses = [address]
  guest.applications = [{ port }]
  const isWorking = (application: Application) =>
    findApplicationFailure(world, cluster, guest, application) === undefined
  return {
    cluster,
    guest,
    name: page.name,
    address,
    port,
    usualPort: page.port - LAB_PORT_OFFSET,
    follow: () =>
      listener.set(isReachable(world, guest) && guest.applications.some(isWorking) ? 'answering' : 'closed'),
    stop: () => listener.stop(),
  }
}

function isReachable({ isWatchdogIsolated, hosts }: World, { node }: Guest): boolean {
  return !isWatchdogIsolated && hosts.some(({ name, isNetworkDown }) => name === node && !isNetworkDown)
}

/** A service of this machine that listens on all addresses may have the preferred port. */
async function listenOnFreePort(address: string, preferredPort: number, onConnection: (socket: Socket) => void) {
  try {
    return await Listener.open(address, preferredPort, onConnection)
  } catch (error) {
    if (!(error instanceof LabError) || error.code !== 'address-in-use') throw error
    return Listener.open(address, 0, onConnection)
  }
}

function respond(guest: Guest, page: WebPageSpec, request: IncomingMessage, response: ServerResponse): void {
  request.resume()
  if (page.redirectsToLogin && request.url !== LOGIN_PATH) {
    response.writeHead(302, { Location: LOGIN_PATH }).end()
    return
  }
  response.writeHead(200, { 'Content-Type': 'text/html; charset=utf-8' }).end(`<!DOCTYPE html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<title>${page.name}</title>
<body style="font: 1rem/1.5 system-ui; max-width: 36rem; margin: 20vh auto; padding: 1rem">
<h1>${page.name}</h1>
<p>This page stands in for ${page.name} in the lab. To see what the watchdog does when it dies, run:</p>
<p><code>proxmox-watchdog lab application ${guest.name} kill</code></p>
`)
}
