import { type Application, DOWN_AFTER_MS, type GuestApplications } from '../../state/features/applications.ts'
import { withName } from './names.ts'
import { isSamePort } from './ports.ts'

// This file combines the configuration and the stored record into the list of a guest's applications.

type Sources = Pick<GuestApplications, 'policy' | 'record'>

/** Lists the configured and the stored applications, including those that the owner has stopped watching. */
export function listApplications(guest: Sources): Application[] {
  const applications = listAsChosen(guest).map((application) => withName(guest.record, application))
  const others = applications.filter(({ protocol, isIgnored }) => protocol !== 'dns' && !isIgnored)
  return applications.map((each) =>
    each.protocol === 'dns' && each.origin === 'found' ? followOthers(each, others) : each,
  )
}

/** Lists the same applications without what is derived for them, which must not be stored with a choice. */
export function listAsChosen({ policy, record }: Sources): Application[] {
  const isReplaced = (application: Application) =>
    policy.checks.some(
      (check) => check.id === application.id || (application.origin === 'found' && isSamePort(check, application)),
    )
  const stored = record.applications.filter(
    (each) => !isReplaced(each) && (policy.discovers || each.origin !== 'found'),
  )
  const checks = policy.checks.map(
    (check): Application =>
      check.hasDefaultProtocol && record.protocols?.[check.id] === 'https' ? { ...check, protocol: 'https' } : check,
  )
  return [...checks, ...stored]
}

/** Until its owner chooses, a DNS rings if all other applications of its guest do, and may be off as long as they all may. */
function followOthers(dns: Application, others: readonly Application[]): Application {
  if (others.length === 0) return dns
  const rings = !dns.isRingDeclined && others.every(({ origin }) => origin !== 'found')
  const allowanceMs = Math.min(...others.map(({ downAfterMs = DOWN_AFTER_MS }) => downAfterMs))
  return { ...dns, origin: rings ? 'confirmed' : 'found', downAfterMs: dns.downAfterMs ?? allowanceMs }
}
