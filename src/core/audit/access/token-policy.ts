import { asBoolean, asRow, numberOrZero } from '../../lenient-parse.ts'

// Proxmox VE can require new API tokens to expire (`token-policy` in datacenter.cfg, enforced by `assert_token_policy` in
// PVE/AccessControl.pm). `token_expiry` in deploy/lxc/install.sh repeats the rule of this file.

/** The distance to the policy's limit, which allows for clocks that differ. A short limit is halved instead. */
const MARGIN_S = 3_600
/** The lifetime if the policy requires an expiry but sets no limit: ten years. */
const UNLIMITED_LIFETIME_S = 3_650 * 86_400

/**
 * Returns the lifetime of a new token in seconds, or undefined if it need not expire. `options` is the response to
 * `GET /cluster/options`.
 */
export function chooseTokenLifetimeS(options: unknown): number | undefined {
  const policy = asRow(asRow(options)?.['token-policy'])
  const limitS = numberOrZero(policy?.['max-lifetime'])
  if (limitS > 0) return Math.max(limitS - MARGIN_S, Math.floor(limitS / 2))
  return asBoolean(policy?.['require-expiry']) ? UNLIMITED_LIFETIME_S : undefined
}

/**
 * A shell command for a node that applies the same rule. It sets `expire` to a Unix time, or to nothing. Every node has
 * Perl, because Proxmox is written in it.
 */
export const SET_EXPIRE_COMMAND = `expire=$(pvesh get /cluster/options --output-format json | perl -ne 'if (/"max-lifetime":"?([1-9]\\d*)/) { print time + ($1 > ${2 * MARGIN_S} ? $1 - ${MARGIN_S} : $1 >> 1) } elsif (/"require-expiry":"?(1|true)/) { print time + ${UNLIMITED_LIFETIME_S} }')`
