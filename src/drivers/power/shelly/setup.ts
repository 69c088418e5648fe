import { isNetworkAddress } from '../../../config/values.ts'
import { parseJsonObject } from '../../../core/json.ts'
import { httpCall } from '../../../io/http-client/call.ts'
import type { DeviceSetup, SetupTarget } from '../../../ports/power-device.ts'
import { fetchCertificatePin } from '../certificate-pin.ts'
import { formatOrigin, httpsRedirectPort } from '../http-request.ts'
import { searchMdns } from '../mdns.ts'

const PROBE_TIMEOUT_MS = 5000

export const setup: DeviceSetup = {
  name: 'shelly',
  login: {
    secretVariable: 'SHELLY_PASSWORD',
    secretKind: 'password',
    credentialsPolicy: 'on-demand',
    hint: 'Set SHELLY_PASSWORD to the password of the device.',
  },
  outletNumberingHint: 'Outlet numbers start at 0. Use outlet 0 for a plug or for output O1 of a relay.',
  async buildConfigSection(target) {
    const { address, username, secret, overrides } = target
    const { port, https, tls, generation } = await detectWebInterface(target)
    const value = [
      { key: 'address', value: address },
      { key: 'port', value: port },
      { key: 'https', value: https },
      { key: 'tls', value: tls, comment: 'the certificate that the device presented during setup' },
      { key: 'username', value: username },
      { key: 'password', value: secret, example: '{ env: SHELLY_PASSWORD }' },
      { key: 'digestOnly', value: (generation > 1 && (secret ?? overrides.password) !== undefined) || undefined },
    ]
    return { ok: true, value }
  },
  // Every generation announces its web server over mDNS as shellyMODEL-ID. Only Gen 2 and later include `gen` in the
  // TXT record.
  search: (network) =>
    searchMdns(network, '_http._tcp.local', ({ instance, txt }) => {
      const model = /^(shelly.*)-[0-9a-f]+$/i.exec(instance)?.[1]
      return model === undefined ? undefined : { model, alias: instance, protocol: `Gen ${txt.get('gen') ?? 1}` }
    }),
}

type WebInterface = { port?: number; https?: true; tls?: { fingerprint: string }; generation: number }

/**
 * Detects whether the device serves HTTPS and fetches its certificate. Errors are ignored here, because they are
 * reported when the device is read afterwards.
 */
async function detectWebInterface({ address, port, overrides }: SetupTarget): Promise<WebInterface> {
  const fallback = { port, generation: 0 }
  if (!isNetworkAddress(address)) return fallback
  const requestedPort = overrides.port === undefined ? port : Number(overrides.port)
  let securePort = requestedPort ?? 443
  if (overrides.https !== true) {
    const response = await httpCall({
      url: `${formatOrigin(address, requestedPort ?? 80)}/shelly`,
      timeoutMs: PROBE_TIMEOUT_MS,
    })
    const redirectPort = response.ok ? httpsRedirectPort(response) : undefined
    if (response.ok && redirectPort === undefined)
      return { port, generation: Number(parseJsonObject(response.text)?.gen ?? 1) }
    // The detected HTTPS settings cannot be saved if the user has overridden the scheme or the port with `--set`. In
    // that case, the driver follows the redirect at run time.
    const isFixed = overrides.https === false || (redirectPort !== undefined && overrides.port !== undefined)
    if (isFixed || (!response.ok && response.code === 'timeout')) return fallback
    securePort = redirectPort ?? securePort
  }
  const pin = await fetchCertificatePin(address, securePort)
  return pin.ok
    ? { ...fallback, port: securePort === 443 ? undefined : securePort, https: true, tls: pin.value }
    : fallback
}
