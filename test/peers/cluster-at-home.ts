import { parseArgs } from 'node:util'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { DiscordEmulator } from '../../src/lab/servers/channels/discord.ts'
import { startLab } from '../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../src/lab/world/index.ts'

/**
 * Runs the lab's cluster, its strip, its UPS and a Discord emulator on 127.77.1.0/24, for a network namespace of their
 * own. It prints the webhook's address and then every message that arrives. SIGUSR2 hangs the host named by `--hang`.
 */
const { values } = parseArgs({ options: { hang: { type: 'string', default: 'pve3' } } })
const lab = await startLab({
  spec: homeLabWithUps(),
  network: '127.77.1',
  timeScale: 20,
  proxmox: { hasPerNodeCertificates: true },
})
const discord = new DiscordEmulator()
const server = await ChannelServer.open(discord)
server.watch(() => console.log(JSON.stringify(discord.messages)))
process.on('SIGUSR2', () => void lab.applyAction({ kind: 'hang', host: values.hang }))
console.log(server.url + discord.path)
