import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { issueCertificate } from '../../src/lab/servers/x509.ts'

export type KeyPair = { readonly key: string; readonly cert: string }

const DAY_MS = 86_400_000

/**
 * Creates a self-signed certificate for one IPv4 address, valid for two days. Proxmox VE uses RSA, but EC keys are
 * quicker to generate.
 */
export function selfSigned(
  name: string,
  address = '127.0.0.1',
  type: 'ec' | 'rsa' = 'ec',
  aroundMs = Date.now(),
): KeyPair {
  const { publicKey, privateKey }: { publicKey: KeyObject; privateKey: KeyObject } =
    type === 'ec'
      ? generateKeyPairSync('ec', { namedCurve: 'P-256' })
      : generateKeyPairSync('rsa', { modulusLength: 2048 })
  const cert = issueCertificate({
    subject: { name },
    publicKey,
    issuer: { name },
    issuerKey: privateKey,
    subjectAltNames: [address],
    isCertificateAuthority: true,
    fromMs: aroundMs - DAY_MS,
    untilMs: aroundMs + DAY_MS,
  })
  return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }) as string, cert }
}
