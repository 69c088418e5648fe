import { type CodedFailure, failure } from '../../core/result.ts'

export type EtcdErrorCode =
  | 'unreachable'
  | 'stale-connection'
  | 'timeout'
  | 'tls'
  | 'no-quorum'
  | 'full'
  | 'forbidden'
  | 'login-needed'
  | 'login-refused'
  | 'too-large'
  | 'no-lease'
  | 'refused'
  | 'malformed-answer'

/**
 * Maps etcd's error messages to error codes and descriptions. The patterns match the messages in
 * api/v3rpc/rpctypes/error.go of etcd-io/etcd, which the JSON gateway passes on.
 */
const KNOWN_ETCD_ERRORS: readonly (readonly [RegExp, EtcdErrorCode, string])[] = [
  [
    /database space exceeded/,
    'full',
    'etcd is full and rejects writes. Compact and defragment it, then run `etcdctl alarm disarm`.',
  ],
  [/permission denied/, 'forbidden', 'etcd denied access. Grant the user `readwrite` permission on `pair.prefix`.'],
  [
    /invalid auth token|user name is empty|revision .*is old/,
    'login-needed',
    'etcd requires authentication: set `pair.login`.',
  ],
  [/authentication failed/, 'login-refused', 'etcd rejected the user name or password in `pair.login`.'],
  [
    /authentication is not enabled/,
    'login-refused',
    'Authentication is not enabled in etcd. Run `etcdctl auth enable`, or remove `pair.login`.',
  ],
  [
    /CommonName/,
    'login-refused',
    'The client certificate must not have a common name (CN) when etcd authentication is enabled.',
  ],
  [
    /too many operations/,
    'too-large',
    'The etcd limit on operations per transaction is too low. Set `--max-txn-ops` to 128 or more.',
  ],
  [
    /request is too large|larger than max/,
    'too-large',
    'A record exceeds etcd’s request size limit. Raise `--max-request-bytes` in etcd.',
  ],
  [/requested lease not found/, 'no-lease', 'The etcd lease has expired.'],
  [/no leader|leader changed|request timed out/, 'no-quorum', 'This etcd member cannot reach a quorum.'],
]

export function classifyEtcdError(status: number, message: string): CodedFailure<EtcdErrorCode> {
  const knownError = KNOWN_ETCD_ERRORS.find(([pattern]) => pattern.test(message))
  if (knownError !== undefined) return failure(knownError[1], knownError[2])
  const detail = /^(?:etcdserver|auth|connection error|all SubConns)[\x20-\x7e]{0,300}/.exec(message)?.[0]
  if (detail !== undefined) return failure('refused', `etcd rejected the request (${detail}).`)
  return failure(
    'malformed-answer',
    `The endpoint is not an etcd JSON gateway (HTTP ${status}). Check the address and etcd’s \`--enable-grpc-gateway\` flag.`,
  )
}

export function connectionFailure(code: string, isStale: boolean): CodedFailure<EtcdErrorCode> {
  if (code === 'CERT_HAS_EXPIRED') return failure('tls', 'The etcd server’s certificate has expired. Renew it.')
  if (/TLS|SSL|CERT|UNABLE_TO|EPROTO/.test(code))
    return failure('tls', `The TLS connection failed (${code}). Check \`pair.tls\`.`)
  return failure(isStale ? 'stale-connection' : 'unreachable', `The connection failed (${code}).`)
}
