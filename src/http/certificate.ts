import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import type { RequestListener, Server, ServerOptions } from 'node:http'
import { createServer, type Server as HttpsServer } from 'node:https'
import { createSecureContext } from 'node:tls'
import { decodeText } from '../config/text-encoding.ts'
import { type CodedFailure, failure, type Result } from '../core/result.ts'

export type TlsFiles = { readonly certificateFile: string; readonly keyFile: string }
export type ServerFactory = (options: ServerOptions, listener: RequestListener) => Server

type KeyPair = { readonly cert: string; readonly key: string }
type CertificateFailure = CodedFailure<'certificate-unusable'>
type NoticeCallback = ((sentence: string) => void) | undefined

/**
 * The interval for checking the certificate files for changes. They are polled, because certbot and Kubernetes swap
 * symlinks, which a file watcher does not detect.
 */
export const CERTIFICATE_CHECK_MS = 10_000
const HANDSHAKE_TIMEOUT_MS = 10_000

/**
 * Returns a factory for an HTTPS server that reloads its certificate files, or the reason why the files are unusable.
 */
export async function httpsServerFactory(
  files: TlsFiles,
  onNotice: NoticeCallback,
): Promise<Result<{ create: ServerFactory }, CertificateFailure>> {
  const read = await readKeyPair(files)
  if (!read.ok) return read
  const create: ServerFactory = (options, listener) => {
    const server = createServer({ ...options, ...read.pair, handshakeTimeout: HANDSHAKE_TIMEOUT_MS }, listener)
    return server.once('listening', () => watchCertificate(server, files, read.pair, onNotice))
  }
  return { ok: true, create }
}

function watchCertificate(server: HttpsServer, files: TlsFiles, initialPair: KeyPair, onNotice: NoticeCallback): void {
  let activePair = initialPair
  let lastError: string | undefined
  let isReading = false
  const timer = setInterval(async () => {
    // Only one read runs at a time. If the file system hangs, further reads would pile up and occupy the worker threads
    // that probes need.
    if (isReading) return
    isReading = true
    const read = await readKeyPair(files, activePair)
    isReading = false
    if (read.ok && read.pair !== activePair) {
      activePair = read.pair
      server.setSecureContext(activePair)
    }
    if (!read.ok && read.sentence !== lastError)
      onNotice?.(`${read.sentence} The previous certificate is still in use.`)
    lastError = read.ok ? undefined : read.sentence
  }, CERTIFICATE_CHECK_MS)
  server.once('close', () => clearInterval(timer))
}

/** Reads and validates the certificate and its key. Returns `currentPair` itself if the files have not changed. */
async function readKeyPair(
  { certificateFile, keyFile }: TlsFiles,
  currentPair?: KeyPair,
): Promise<Result<{ pair: KeyPair }, CertificateFailure>> {
  const unusable = (reason: string) =>
    failure('certificate-unusable', `Cannot use the certificate configured in http.tls: ${reason}.`)
  try {
    const pair = { cert: decodeText(await readFile(certificateFile)), key: decodeText(await readFile(keyFile)) }
    if (pair.cert === currentPair?.cert && pair.key === currentPair.key) return { ok: true, pair: currentPair }
    if (!new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) {
      return unusable(`the key in ${keyFile} does not match the certificate in ${certificateFile}`)
    }
    createSecureContext(pair)
    return { ok: true, pair }
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException
    if (path !== undefined) return unusable(`${path} cannot be read (${code})`)
    return unusable(
      `${certificateFile} and ${keyFile} must contain a certificate and an unencrypted key in PEM format (${code})`,
    )
  }
}
