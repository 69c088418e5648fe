import type { ApplicationChoice, ChoiceFailure } from '../core/guests/applications/choices.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { GuestOrderRequest } from './guest-orders.ts'

export type ChoiceOutcome = Result<
  { sentence: string },
  CodedFailure<ChoiceFailure | 'not-leader' | 'store-unavailable'>
>

/** Stores what an operator chooses about the applications of a guest. */
export interface ApplicationChoices {
  choose(request: GuestOrderRequest & { readonly by: string }, choice: ApplicationChoice): ChoiceOutcome
  confirmAll(by: string): ChoiceOutcome
}
