import { execFile, spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { missingPeers } from '../../peers/find-peer.ts'

const FAULTS = Number(process.env.PAIR_FAULTS ?? 25)
const SEED = process.env.PAIR_SEED ?? '1'
const PROGRAM = fileURLToPath(new URL('./chaos-program.ts', import.meta.url))
/** Whatever is started in there ends with the program. */
const NAMESPACES = ['--net', '--pid', '--mount-proc', '--kill-child']

function cannot(): string | undefined {
  if (process.getuid?.() !== 0) return 'network namespaces need root'
  const trial =
    'ip link add type veth && ip rule add to 10.78.0.0/16 blackhole && echo 1 > /proc/sys/net/ipv4/ip_forward'
  const { status, stderr } = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', trial])
  return (
    missingPeers('etcd', 'ip') ??
    (status === 0 ? undefined : `namespaces cannot be routed here (${String(stderr).trim()})`)
  )
}

const reason = cannot()
if (reason !== undefined) console.warn(`skipped: three watchdogs under partitions: ${reason}`)

test.skipIf(reason)(
  `through ${FAULTS} partitions, kills and pauses each outage gets one OFF, and every outlet comes on`,
  { timeout: 600_000 + FAULTS * 60_000 },
  async ({ signal }) => {
    const line = [...NAMESPACES, process.execPath, PROGRAM, `${FAULTS}`, SEED]
    const { stdout, stderr } = await promisify(execFile)('unshare', line, { signal, killSignal: 'SIGKILL' })
    const { outages, leaders, ...seen } = JSON.parse(stdout)
    console.log(`${FAULTS} faults in ${outages.length} outages, under ${leaders} different leaders`)
    const cuts = outages.map((host: string) => `${host} hung`)
    expect(seen, stderr).toEqual({ cuts, offs: outages.length, twoHands: [], notUp: [], owing: 0, crashes: [] })
    expect(leaders).toBeGreaterThan(1)
  },
)
