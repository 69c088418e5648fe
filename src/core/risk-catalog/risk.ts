import { compareSeverity } from '../alert-catalog/severity.ts'
import type { Labels } from '../alert-catalog/types.ts'
import { formatRootCommand, formatShortList } from '../format.ts'
import { fitRemedyToVariables, type Variables } from '../variable-advice.ts'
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
  /** Set if its command is for a machine without sudo. */
  readonly lacksSudo?: boolean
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

/** Makes the remedies of risks fit the machine on which the watchdog runs, and the way in which it is configured. */
export function fitToMachine(
  risks: readonly Risk[],
  { lacksSudo, variables }: { readonly lacksSudo?: boolean; readonly variables?: Variables },
): Risk[] {
  return risks.map((risk) => {
    const fitted = lacksSudo ? { ...risk, lacksSudo } : risk
    if (variables === undefined) return fitted
    const remedy = variables.hasFile ? risk.remedy : (risk.remedyWithoutFile ?? risk.remedy)
    return { ...fitted, ...fitRemedyToVariables({ remedy, command: risk.command }, variables) }
  })
}

export function formatRiskCommand(command: string, { lacksSudo }: Risk): string {
  return formatRootCommand(command.startsWith('systemctl ') ? command : `proxmox-watchdog ${command}`, lacksSudo)
}

export function describeRemedy(risk: Risk): string {
  const { remedy, command } = risk
  return [remedy, command && `Run \`${formatRiskCommand(command, risk)}\`.`].filter(Boolean).join(' ')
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
