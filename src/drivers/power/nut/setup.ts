import { NutConnection } from '../../../clients/nut/connection.ts'
import type { DeviceOutcome, DeviceSetup } from '../../../ports/power-device.ts'
import { failed, sanitizeDeviceText } from '../verified-device.ts'

const DEFAULT_PORT = 3493
const TIMEOUT_MS = 10_000

export const setup: DeviceSetup = {
  name: 'pdu',
  login: {
    secretVariable: 'NUT_PASSWORD',
    secretKind: 'password',
    credentialsPolicy: 'with-username',
    hint: 'Specify a user from upsd.users with --username.',
  },
  outletNumberingHint: 'Outlet numbers start at 1, as in NUT: outlet.1 is outlet 1.',
  /** The address is `NAME@SERVER`, as for upsc. The name may be omitted if the server has only one device. */
  async buildConfigSection({ address, port, username, secret, overrides }) {
    if (username === undefined)
      return failed('credentials-refused', 'upsd requires a user name and password to switch outlets.')
    const at = address.indexOf('@')
    const server = address.slice(at + 1)
    const requestedName = at < 0 ? overrides.upsName : address.slice(0, at)
    const found = requestedName === undefined ? await findSingleDevice(server, port) : undefined
    if (found?.ok === false) return found
    return {
      ok: true,
      value: [
        { key: 'server', value: server, comment: 'upsd must not run on a host whose power it controls' },
        { key: 'port', value: port },
        { key: 'upsName', value: requestedName ?? found?.value },
        { key: 'username', value: username },
        { key: 'password', value: secret },
      ],
    }
  },
}

async function findSingleDevice(host: string, port = DEFAULT_PORT): Promise<DeviceOutcome<string>> {
  const opened = await NutConnection.open({ name: host, host, port, upsName: '' }, TIMEOUT_MS)
  const rows = opened.ok ? await opened.value.list('UPS').finally(() => opened.value.close()) : opened
  if (!rows.ok && rows.code === 'access-denied')
    return failed('refused', `upsd at ${host} lists its devices only after a login. Specify one as NAME@${host}.`)
  if (!rows.ok) return failed('unreachable', rows.sentence)
  const names = rows.value.flatMap(([, name]) => sanitizeDeviceText(name) ?? [])
  if (names[0] === undefined) return failed('refused', `upsd at ${host} has no devices.`)
  if (names.length === 1) return { ok: true, value: names[0] }
  return failed(
    'refused',
    `upsd at ${host} has several devices: ${names.join(', ')}. Specify one, such as ${names[0]}@${host}.`,
  )
}
