import { NutConnection } from '../../clients/nut/connection.ts'
import type { NutOutcome } from '../../clients/nut/protocol.ts'
import { parseBattery } from '../../clients/nut/reading.ts'
import type { NutUpsSettings } from '../../clients/nut/settings.ts'

const TIMEOUT_MS = 5_000

export type DiscoveredUps = {
  readonly upsName: string
  readonly description: string
  /** The NUT variables of the UPS, such as `battery.charge`. Empty if the UPS driver is not running. */
  readonly variables: Readonly<Record<string, string | undefined>>
  /** The charge and runtime, if the UPS reports plausible ones. */
  readonly chargePercent?: number
  readonly runtimeMs?: number
}

export type UpsLogin = Pick<NutUpsSettings, 'username' | 'password'>

/**
 * Lists the UPSes on a NUT server with their current readings. upsd needs no login for that, but a server that is built
 * into a UPS may, and the result is then `access-denied`.
 */
export function listUpsUnits(
  host: string,
  port: number,
  login?: UpsLogin,
): Promise<NutOutcome<readonly DiscoveredUps[]>> {
  return withNutConnection({ name: '', upsName: '', host, port, ...login }, async (connection) => {
    const upsList = await connection.list('UPS')
    if (!upsList.ok) return upsList
    const units: DiscoveredUps[] = []
    for (const [, upsName = '', description = ''] of upsList.value) {
      const variableList = await connection.list('VAR', upsName)
      if (!variableList.ok && variableList.code === 'access-denied') return variableList
      const variables = Object.fromEntries(
        variableList.ok ? variableList.value.map(([, , name, value]) => [name, value]) : [],
      )
      units.push({ upsName, description, variables, ...parseBattery(variables) })
    }
    return { ok: true, value: units }
  })
}

/**
 * Tests the credentials by logging in to the NUT server as a secondary client and logging out again. upsd only checks
 * the password on login.
 */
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
