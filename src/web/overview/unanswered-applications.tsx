import { describeUnanswered } from '../../core/guests/applications/wording.ts'
import { ActionButton } from '../actions/button.tsx'
import { WithStatusIcon } from '../parts/tone.tsx'

/** Says that some applications would not ring, until their owner has chosen. */
export function UnansweredApplications({ count }: { count: number }) {
  if (count === 0) return null
  return (
    <section class="card with-buttons" aria-label="Applications that would not ring">
      <WithStatusIcon tone="warning">{describeUnanswered(count)}</WithStatusIcon>
      <div class="row">
        <ActionButton action={{ order: 'confirm-applications' }} label={count === 1 ? 'Let it ring' : undefined} />
      </div>
    </section>
  )
}
