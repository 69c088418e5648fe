/** What a night of presses can find, by the number of the rule that it breaks. */
export const PRESS_RULES = {
  'promised message missing': 1,
  'promised repair missing': 1,
  'louder than promised': 1,
  'repaired against its row': 1,
  'rang while silenced': 1,
  'outlook not named': 2,
  'alert not named': 2,
  'no effect shown': 2,
  'acted before its time': 3,
  'time passed without action': 3,
  'no event': 4,
  'no undo': 4,
  'not restored by its undo': 4,
} as const

export type PressFinding = {
  readonly kind: keyof typeof PRESS_RULES
  /** The control that was pressed, or the row or countdown that was read. */
  readonly about: string
  readonly sentence: string
}

/** Collects the findings of a night, and counts how often each rule had something to check. */
export class Verdicts {
  readonly findings: PressFinding[] = []
  readonly checked: PressFinding['kind'][] = []

  /** Records a finding unless the rule `holds`. A night has at most one of a kind about the same thing. */
  check(holds: boolean, kind: PressFinding['kind'], about: string, sentence: string): void {
    this.checked.push(kind)
    if (holds || this.findings.some((each) => each.kind === kind && each.about === about)) return
    this.findings.push({ kind, about, sentence })
  }
}

export const describePressFinding = ({ kind, about, sentence }: PressFinding) =>
  `Rule ${PRESS_RULES[kind]}, ${kind} (${about}): ${sentence}`
