import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { parseArgs } from 'node:util'
import { startLab } from '../../src/lab/servers/index.ts'
import { homeLab } from '../../src/lab/world/index.ts'

/**
 * Exposes the lab's strip and first host at the addresses that the README uses, in a network namespace that has those
 * addresses. The lab itself stays on loopback. Prints `ready` once it listens, and runs until it is killed.
 */
const { values } = parseArgs({
  options: {
    username: { type: 'string' },
    password: { type: 'string' },
    strip: { type: 'string' },
    host: { type: 'string' },
  },
})
const { username = '', password = '', strip: stripAddress = '', host: hostAddress = '' } = values

const lab = await startLab({ spec: homeLab(), credentials: { username, password } })
const strip = lab.strip('strip')
const host = lab.state().hosts.find(({ name }) => name === 'pve1')
if (host === undefined) throw new Error('the lab has no pve1')

async function forward(address: string, port: number, to: { readonly host: string; readonly port: number }) {
  const server = createServer((socket) => {
    const onward = connect(to)
    socket.on('error', () => onward.destroy())
    onward.on('error', () => socket.destroy())
    socket.pipe(onward).pipe(socket)
  })
  await once(server.listen(port, address), 'listening')
}

await forward(stripAddress, 80, { host: strip.address, port: strip.ports.klap })
await forward(stripAddress, 9999, { host: strip.address, port: strip.ports.legacy })
await forward(hostAddress, 8006, { host: host.address, port: host.httpsPort })
console.log('ready')
