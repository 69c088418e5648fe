// This program emulates a cluster of five nodes with 500 guests for the Proxmox benchmark, and prints the port of each
// node. The input line `dead N` makes node N stop responding. The program exits together with its parent process.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { createInterface } from 'node:readline'
import { gzipSync } from 'node:zlib'
import { selfSigned } from '../test/sockets/certificate.ts'

const NODES = 5
const GUESTS = 500
const RESOURCES_PATH = '/cluster/resources'
/** The benchmark's clock runs this many times faster than real time. */
const [speedup = 1] = process.argv.slice(2).map(Number)
/** The timeout for idle connections, which is 5 s in pveproxy. */
const idleMs = Math.round(5_000 / speedup)

const tlsCredentials = selfSigned('bench', '127.0.0.1', 'rsa')
const deadNodes = new Set<number>()
const cachedBodies = new Map<string, { readonly uncompressed: Buffer; readonly compressed: Buffer }>()
const nodes = Array.from({ length: NODES }, (_, i) => `pve${i + 1}`)

// pvestatd reports every ten seconds. If the uptimes stood still, the watchdog would ask each node for its guests.
let uptimeS = 1_000
setInterval(() => {
  uptimeS += 10
  cachedBodies.delete(RESOURCES_PATH)
}, 10_000 / speedup)

function apiResponseData(node: string, path: string): unknown {
  const route = path.replace(`/nodes/${node}`, '/nodes/{node}').replace(/\/\d+/, '/{vmid}')
  switch (route) {
    case '/version':
      return { version: '9.2.11', release: '9.2', repoid: '14a22df3' }
    case '/cluster/status':
      return [
        { type: 'cluster', name: 'bench', quorate: 1, version: 5, nodes: NODES },
        ...nodes.map((name, i) => ({ type: 'node', name, nodeid: i + 1, online: 1, local: Number(name === node) })),
      ]
    case RESOURCES_PATH:
      return [...guestResources(), ...nodes.map(nodeResource), ...nodes.flatMap(storageResources)]
    case '/cluster/ha/status/current':
      return nodes.map((name) => ({ type: 'lrm', node: name, status: `${name} (idle, watchdog standby, now)` }))
    case '/cluster/ha/status/manager_status':
      return { manager_status: { node_status: Object.fromEntries(nodes.map((name) => [name, 'online'])) } }
    case '/cluster/tasks':
      return Array.from({ length: 100 }, (_, i) => endedBackup(i))
    case '/nodes/{node}/status':
      return { uptime: Math.floor(process.uptime()), loadavg: ['1', '1', '1'], memory: {}, rootfs: {}, cpuinfo: {} }
    case '/nodes/{node}/journal':
      return ['s=ab;i=1;b=cd;m=1;t=1;x=1', 'a line', 's=ab;i=2;b=cd;m=1;t=1;x=1']
    case '/nodes/{node}/qemu/{vmid}/config':
      return { onboot: 1, name: 'guest', memory: '4096', net0: 'virtio=AA:BB,bridge=vmbr0', startup: 'order=1' }
    case '/cluster/config/qdevice':
      return {}
    default:
      return []
  }
}

/** Every node lists the same tasks, as in a real cluster. The log of a task that comes and goes would be read again and again. */
function endedBackup(index: number): unknown {
  const node = nodes[index % NODES]
  return { upid: `UPID:${node}:${index}:`, node, type: 'vzdump', starttime: index, endtime: index + 1, status: 'OK' }
}

function guestResources(): unknown[] {
  return Array.from({ length: GUESTS }, (_, i) => ({
    ...{ type: 'qemu', id: `qemu/${100 + i}`, vmid: 100 + i, name: `guest-${i}`, node: nodes[i % NODES] },
    ...{ status: 'running', template: 0, tags: 'prod;web', uptime: 1000 + i, cpu: i / 1000, maxcpu: 4 },
    ...{ mem: 2 ** 31 + i, maxmem: 2 ** 32, disk: 0, maxdisk: 2 ** 35, netin: i * 1e6, netout: i * 1e5 },
    ...{ diskread: i * 1e7, diskwrite: i * 1e6 },
  }))
}

function nodeResource(node: string): unknown {
  return {
    uptime: uptimeS,
    type: 'node',
    id: `node/${node}`,
    node,
    status: 'online',
    maxcpu: 32,
    cpu: 0.2,
    mem: 1e11,
    maxmem: 2e11,
  }
}

function storageResources(node: string): unknown[] {
  return ['local', 'local-zfs', 'nas', 'ceph'].map((storage) => ({
    ...{ type: 'storage', id: `storage/${node}/${storage}`, node, storage, status: 'available', plugintype: 'dir' },
    ...{ disk: 1e11, maxdisk: 1e12, content: 'images,backup' },
  }))
}

function handleRequest(index: number, request: IncomingMessage, response: ServerResponse): void {
  if (deadNodes.has(index)) return
  const node = nodes[index] ?? ''
  const path = (request.url ?? '').replace('/api2/json', '').split('?')[0] ?? ''
  const id = path === RESOURCES_PATH ? path : `${node} ${path}`
  let body = cachedBodies.get(id)
  if (body === undefined) {
    const uncompressed = Buffer.from(JSON.stringify({ data: apiResponseData(node, path) }))
    body = { uncompressed, compressed: gzipSync(uncompressed) }
    if (!path.endsWith('/status')) cachedBodies.set(id, body)
  }
  const useGzip = body.uncompressed.length > 1024
  const bytes = useGzip ? body.compressed : body.uncompressed
  response.writeHead(200, {
    'content-type': 'application/json;charset=UTF-8',
    'content-length': bytes.length,
    ...(useGzip ? { 'content-encoding': 'gzip' } : {}),
  })
  response.end(bytes)
}

const ports = nodes.map(async (_, index) => {
  const server = createServer(tlsCredentials, (request, response) => handleRequest(index, request, response))
  server.keepAliveTimeout = idleMs
  Object.assign(server, { keepAliveTimeoutBuffer: 0 })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
})
console.log((await Promise.all(ports)).join(' '))

const stdinLines = createInterface({ input: process.stdin })
stdinLines.on('line', (line) => deadNodes.add(Number(line.replace('dead ', '')) - 1))
stdinLines.on('close', () => process.exit())
