import { type Face, formatWords, joinWords, type Words, withoutMarks } from '../words.ts'

/** The description of an alert, in the parts that a message may leave out or reorder. */
export type AlertText = {
  /** The sentence that reports the fault. */
  readonly finding: Words
  /** The finding without what differs between guests, for a message that is about several. */
  readonly sharedFinding?: Words
  /** The technical part of the finding, which a long message leaves out. */
  readonly details?: Words
  /** These words say what the watchdog is doing now, or why it does nothing. A later look replaces them. */
  readonly present?: Words
  readonly remarks?: Words
  /** The steps that the owner can take. */
  readonly advice?: Words
  /** Set if the advice is given even while the owner is not needed. */
  readonly keepsAdvice?: boolean
}

/** A text that has only a finding can stand for itself. */
export function toAlertText(text: Words | AlertText): AlertText {
  return typeof text === 'string' || !('finding' in text) ? { finding: text } : text
}

/**
 * The part of a text that is true now, and so is looked up when it is read. `firstStep` replaces the alert's advice, and
 * an empty one withdraws it.
 */
export type Present = { readonly remarks: Words; readonly firstStep?: Words }

type Found = { readonly sentence: Words; readonly facts?: { readonly firstStep?: Words; readonly details?: Words } }

/** Advice that a finding brings is never left out. */
const toOwnAdvice = (firstStep: Words | undefined) => (firstStep ? { advice: firstStep, keepsAdvice: true } : {})

/** Returns the parts of what a check or another component has found. */
export function toFindingText({ sentence, facts }: Found): AlertText {
  return { finding: sentence, details: facts?.details, ...toOwnAdvice(facts?.firstStep) }
}

export function withPresent(text: AlertText, present: Present | undefined): AlertText {
  if (present === undefined) return text
  const { remarks, firstStep } = present
  return { ...text, present: remarks, ...(firstStep === '' ? { advice: undefined } : toOwnAdvice(firstStep)) }
}

/** Says what was seen, then what is being done, and then what the owner can do. */
export function joinAlertText(text: Words | AlertText): Words {
  const { finding, details, present, remarks, advice } = toAlertText(text)
  return withoutMarks(joinWords([finding, details, present, remarks, advice]))
}

export const formatAlertText = (text: Words | AlertText, face?: Face) => formatWords(joinAlertText(text), face)

/** Prints what was found and what is true now, without any advice. */
export function formatFinding(found: Found & { readonly present?: Present }): string {
  return formatAlertText({ ...withPresent(toFindingText(found), found.present), advice: undefined })
}

export function mapAlertText(text: AlertText, reword: (part: Words) => Words): AlertText {
  const { finding, sharedFinding, details, present, remarks, advice } = text
  return {
    ...text,
    finding: reword(finding),
    sharedFinding: sharedFinding && reword(sharedFinding),
    present: present && reword(present),
    remarks: remarks && reword(remarks),
    advice: advice && reword(advice),
    details: details && reword(details),
  }
}

/** Returns the text for a problem in which the owner need not act. */
export function omitAdvice(text: Words | AlertText): AlertText {
  const parts = toAlertText(text)
  return parts.keepsAdvice ? parts : { ...parts, advice: undefined }
}

export const addRemark = (text: AlertText, sentence: string): AlertText => ({
  ...text,
  remarks: joinWords([text.remarks, sentence]),
})
