import { compareSeverity } from '../alert-catalog/severity.ts'
import type { Labels } from '../alert-catalog/types.ts'
import { formatShortList } from '../format.ts'
import { RISKS, type RiskCode, type RiskDeclaration, type RiskTopic } from './catalog.ts'

/** Something that would go wrong in a failure. A check, in contrast, says what is wrong now. */
export type Risk = RiskDeclaration & {
  readonly code: RiskCode
  readonly topic: RiskTopic
  /** Tells apart the risks of one code that have different remedies. Each is listed and accepted separately. */
  readonly cause?: string
  /** The names of the hosts, guests, UPSes or clusters that it concerns. */
  readonly subjects: readonly string[]
  readonly cluster?: string
  readonly node?: string
  /** Says what would happen. */
  readonly sentence: string
  /** The labels of the alerts that report the same risk. */
  readonly alerts?: readonly Labels[]
  /** Set if the owner has accepted the risk. No decision may read this. */
  readonly isAccepted?: boolean
}

export type RiskDetails = Partial<Omit<Risk, 'code' | 'topic' | 'sentence'>>

/** Builds a risk from its entry in the catalogue. Its subject defaults to the node or the cluster. */
export function createRisk(code: RiskCode, sentence: string, details: RiskDetails = {}): Risk {
  const place = details.node ?? details.cluster
  return { code, ...RISKS[code], sentence, subjects: place === undefined ? [] : [place], ...details }
}

/** Returns the name under which the owner accepts a risk. */
export function getRiskId({ code, cause }: Risk): string {
  return cause === undefined ? code : `${code}.${cause}`
}

export function formatRiskCommand(command: string): string {
  return command.startsWith('systemctl ') ? `sudo ${command}` : `sudo proxmox-watchdog ${command}`
}

export function describeRemedy({ remedy, command }: Risk): string {
  return [remedy, command && `Run ${formatRiskCommand(command)}.`].filter(Boolean).join(' ')
}

export function describeRisk(risk: Risk): string {
  return `${risk.sentence} ${describeRemedy(risk)}`.trimEnd()
}

/** Merges the risks of one cause into one row, and puts the gravest first. Accepted risks get rows of their own. */
export function groupRisks(risks: readonly Risk[]): Risk[] {
  const groups = Map.groupBy(risks.toSorted(compareSeverity), (risk) => `${getRiskId(risk)} ${!risk.isAccepted}`)
  return [...groups.values()].map((group) => {
    const first = group[0] as Risk
    const subjects = new Set(group.flatMap((risk) => risk.subjects))
    const others = [...subjects].slice(new Set(first.subjects).size)
    const suffix = others.length === 0 ? '' : ` This risk also concerns ${formatShortList(others)}.`
    return { ...first, subjects: [...subjects], sentence: first.sentence + suffix }
  })
}
