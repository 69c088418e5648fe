import { NutConnection } from '../../clients/nut/connection.ts'
import type { NutOutcome } from '../../clients/nut/protocol.ts'
import type { NutUnit } from '../../clients/nut/settings.ts'

const TIMEOUT_MS = 5_000

export type ListedUps = {
  readonly upsName: string
  readonly description: string
  /** Variables such as `battery.charge`. There are none if the driver of the UPS is not running. */
  readonly variables: Readonly<Record<string, string | undefined>>
}

/** Lists the units of a upsd with their current readings. This needs no login. */
export function listUpsUnits(host: string, port: number): Promise<NutOutcome<readonly ListedUps[]>> {
  return connected({ name: '', upsName: '', host, port }, async (connection) => {
    const listed = await connection.list('UPS')
    if (!listed.ok) return listed
    const units: ListedUps[] = []
    for (const [, upsName = '', description = ''] of listed.value) {
      const read = await connection.list('VAR', upsName)
      const variables = Object.fromEntries(read.ok ? read.value.map(([, , name, value]) => [name, value]) : [])
      units.push({ upsName, description, variables })
    }
    return { ok: true, value: units }
  })
}

/** Logs in as a secondary and logs out again, because upsd only checks the password on login. */
export function tryUpsLogin(unit: NutUnit): Promise<NutOutcome<unknown>> {
  return connected(unit, async (connection) => {
    const login = await connection.ask('LOGIN', unit.upsName)
    if (login.ok) await connection.ask('LOGOUT')
    return login
  })
}

async function connected<T>(unit: NutUnit, use: (connection: NutConnection) => Promise<NutOutcome<T>>) {
  const opened = await NutConnection.open(unit, TIMEOUT_MS)
  return opened.ok ? use(opened.value).finally(() => opened.value.close()) : opened
}
