import type { Hold } from '../core/codes.ts'
import type { ApplicationChoice, ChoiceFailure, RingAnswer } from '../core/guests/applications/choices.ts'
import type { PortCheck } from '../core/guests/applications/ports.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type {
  ApplicationReply,
  ApplicationReport,
  FirstScanProgress,
  RestartOutlook,
} from '../core/state/features/applications.ts'
import type { GuestOrderRequest } from './guest-orders.ts'
import type { OrderResponse } from './updates.ts'

export type ChoiceOutcome = Result<
  { sentence: string },
  CodedFailure<ChoiceFailure | 'not-leader' | 'store-unavailable'>
>

/** `hold` is the reason why an order to restart a guest would be refused. Warnings refuse nothing. */
export type RestartPreview = { readonly hold?: Hold; readonly warnings: readonly string[] }

/** A guest's applications as they would be after a choice, and the restart that the failure of each would cause. */
export type ChoicePreview = {
  readonly report: ApplicationReport
  readonly restarts: ReadonlyMap<string, RestartOutlook>
  /** Sentences about the guest's other applications. */
  readonly sideEffects: readonly string[]
}

/** Carries out what an operator chooses about the applications of a guest. */
export interface ApplicationChoices {
  choose(request: GuestOrderRequest & { readonly by: string }, choice: ApplicationChoice): ChoiceOutcome
  /** Applies a choice to a copy of the guest's record. Returns undefined if there is no such guest. */
  previewChoice(request: GuestOrderRequest, choice: ApplicationChoice): ChoicePreview | undefined
  /** Returns the progress of the clusters whose first scan is under way, after which there is something to choose. */
  getFirstScan(): FirstScanProgress | undefined
  confirmAll(by: string): ChoiceOutcome
  answer(answers: readonly (GuestOrderRequest & RingAnswer)[], by: string): ChoiceOutcome
  allowRestarts(guests: readonly GuestOrderRequest[], by: string): ChoiceOutcome
  /** Probes once what the operator is about to add. */
  tryCheck(request: GuestOrderRequest, check: PortCheck): Promise<ApplicationReply>
  previewRestart(request: GuestOrderRequest): Promise<RestartPreview>
  /** Resolves once Proxmox has accepted the reboot. The restart is then followed like an automatic one. */
  restart(request: GuestOrderRequest & { readonly by: string }): Promise<OrderResponse>
}
