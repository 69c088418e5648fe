import { spawn } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { peerPath } from './find-peer.ts'

export const COMMUNITY = 'c0rrect-community'
export const READ_COMMUNITY = 'c0rrect-reader'
export const USER = { name: 'watchdog', password: 'c0rrect-horse' }

const APC = '.1.3.6.1.4.1.318'
const EATON = '.1.3.6.1.4.1.534.6.6'
const NAMES = ['pve1', 'pve2', 'nas']

/** The objects of each model, as `fence_apc_snmp` and `fence_eaton_snmp` of fence-agents 4.12 address them. */
const MODELS = {
  // An agent falls back to the Master Switch table, which every APC PDU has, for a model that it does not know.
  apc: {
    id: `${APC}.1.3.4.8`,
    outlet: (index: number) => [
      `${APC}.1.1.4.4.2.1.4.${index + 1} octet_str "${NAMES[index]}"`,
      `-rw ${APC}.1.1.4.4.2.1.3.${index + 1} integer 1`,
    ],
  },
  // The table counts from 0, and the agent from 1.
  eaton: {
    id: `${EATON}.6`,
    outlet: (index: number) => [
      `${EATON}.6.1.2.2.1.1.${index} integer ${index}`,
      `-rw ${EATON}.6.1.2.2.1.3.${index} integer 1`,
    ],
  },
  'eaton-g3': { id: `${EATON}.7`, outlet: () => [] },
}

/** Starts a real snmpd on loopback that imitates a PDU with three outlets, all on. Returns its UDP port. */
export async function startPdu(model: keyof typeof MODELS): Promise<number> {
  const probe = createSocket('udp4').bind(0, '127.0.0.1')
  await once(probe, 'listening')
  const { port } = probe.address()
  await once(probe.close(), 'close')
  const dir = mkdtempSync(join(tmpdir(), 'snmp-pdu-'))
  const { id, outlet } = MODELS[model]
  const lines = [
    `rwcommunity ${COMMUNITY} 127.0.0.1`,
    `rocommunity ${READ_COMMUNITY} 127.0.0.1`,
    `createUser ${USER.name} SHA ${USER.password} AES ${USER.password}`,
    `rwuser ${USER.name} auth`,
    `sysObjectID ${id}`,
    ...NAMES.flatMap((_, index) => outlet(index).map((object) => `override ${object}`)),
  ]
  writeFileSync(join(dir, 'pdu.conf'), `${lines.join('\n')}\n`)
  const args = ['-f', '-Le', '-r', '-C', '-c', join(dir, 'pdu.conf'), '-I', '-smux', `udp:127.0.0.1:${port}`]
  const env = { PATH: process.env.PATH, MIBS: '', SNMP_PERSISTENT_DIR: dir }
  const snmpd = spawn(peerPath('snmpd'), args, { env, stdio: ['ignore', 'ignore', 'pipe'] })
  const ended = once(snmpd, 'close')
  onTestFinished(async () => {
    snmpd.kill('SIGKILL')
    await ended
    rmSync(dir, { recursive: true })
  })
  let log = ''
  await new Promise<void>((resolve, reject) => {
    snmpd.stderr.on('data', (chunk) => {
      log += chunk
      if (log.includes('NET-SNMP version')) resolve()
    })
    ended.then(() => reject(new Error(`snmpd has ended: ${log}`)), reject)
  })
  return port
}
