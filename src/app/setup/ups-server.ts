import { NutConnection } from '../../clients/nut/connection.ts'
import type { NutOutcome } from '../../clients/nut/protocol.ts'
import type { NutUpsSettings } from '../../clients/nut/settings.ts'

const TIMEOUT_MS = 5_000

export type DiscoveredUps = {
  readonly upsName: string
  readonly description: string
  /** Variables such as `battery.charge`. There are none if the driver of the UPS is not running. */
  readonly variables: Readonly<Record<string, string | undefined>>
}

/** Lists the units of a upsd with their current readings. This needs no login. */
export function listUpsUnits(host: string, port: number): Promise<NutOutcome<readonly DiscoveredUps[]>> {
  return withNutConnection({ name: '', upsName: '', host, port }, async (connection) => {
    const upsList = await connection.list('UPS')
    if (!upsList.ok) return upsList
    const units: DiscoveredUps[] = []
    for (const [, upsName = '', description = ''] of upsList.value) {
      const variableList = await connection.list('VAR', upsName)
      const variables = Object.fromEntries(
        variableList.ok ? variableList.value.map(([, , name, value]) => [name, value]) : [],
      )
      units.push({ upsName, description, variables })
    }
    return { ok: true, value: units }
  })
}

/** Logs in as a secondary and logs out again, because upsd only checks the password on login. */
export function testUpsLogin(unit: NutUpsSettings): Promise<NutOutcome<unknown>> {
  return withNutConnection(unit, async (connection) => {
    const login = await connection.sendCommand('LOGIN', unit.upsName)
    if (login.ok) await connection.sendCommand('LOGOUT')
    return login
  })
}

async function withNutConnection<T>(unit: NutUpsSettings, use: (connection: NutConnection) => Promise<NutOutcome<T>>) {
  const opened = await NutConnection.open(unit, TIMEOUT_MS)
  return opened.ok ? use(opened.value).finally(() => opened.value.close()) : opened
}
