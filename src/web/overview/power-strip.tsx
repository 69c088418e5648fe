import { useState } from 'preact/hooks'
import type { DeviceRow, OutletRow } from '../../api/page.ts'
import { formatOutletName, formatOutletState, formatWatts } from '../../api/text/power.ts'
import { ActionButton, proposeAction, shouldShowActionButtons } from '../actions/button.tsx'
import { switchAction } from '../actions/catalog.ts'
import { Card } from '../parts/card.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { Note } from '../parts/tone.tsx'

/**
 * The number of power devices shown initially. The list can be long, because a site with a BMC in each host has as many
 * devices as hosts. Devices with problems come first.
 */
const INITIAL_DEVICE_COUNT = 12

export function PowerStrips({ devices }: { devices: readonly DeviceRow[] }) {
  const [visibleCount, setVisibleCount] = useState(INITIAL_DEVICE_COUNT)
  return (
    <>
      {devices.slice(0, visibleCount).map((device) => (
        <PowerStrip key={device.id} device={device} />
      ))}
      {devices.length > visibleCount && (
        <button type="button" onClick={() => setVisibleCount(visibleCount * 2)}>
          Show more power devices ({devices.length} total)
        </button>
      )}
    </>
  )
}

function PowerStrip({ device }: { device: DeviceRow }) {
  const { id, outlets, stale } = device
  const wattReadings = outlets.flatMap((outlet) => outlet.watts ?? [])
  const total = wattReadings.length > 0 && !stale && formatWatts(wattReadings.reduce((sum, watts) => sum + watts))
  return (
    <Card
      title={`Power device ${id}`}
      aside={<span class="dim">{joinWithDots(device.model ?? device.driver, total)}</span>}
    >
      {device.tone !== 'ok' && (
        <Note tone={device.tone}>
          <InlineText text={device.sentence} />
        </Note>
      )}
      {device.replaced && (
        <div class="row">
          <ActionButton action={{ order: 'accept-device', device: id }} />
        </div>
      )}
      <ul class="strip">
        {outlets.map((outlet) => (
          <li key={outlet.outlet}>
            <OutletTile outlet={outlet} stale={stale} />
          </li>
        ))}
      </ul>
      <div class="tight dim">
        {outlets
          .filter(({ remarks }) => remarks !== '')
          .map(({ outlet, remarks }) => (
            <p key={outlet}>
              <b>{formatOutletName({ device: id, outlet })}</b>: {remarks}
            </p>
          ))}
      </div>
    </Card>
  )
}

function OutletTile({ outlet, stale }: { outlet: OutletRow; stale: boolean }) {
  const { state, host, label, target, overLimit } = outlet
  const indicatorClass = stale
    ? 'unknown'
    : state === 'on'
      ? 'ok lit'
      : state === 'off' && host !== undefined
        ? 'critical'
        : 'unknown'
  const content = (
    <>
      <span class="row dim">
        <span class="unseen">Outlet </span>
        {outlet.outlet} <span class={`lamp ${indicatorClass}`} />
      </span>
      <svg class="socket" viewBox="0 0 48 48" aria-hidden="true">
        <rect x="1" y="1" width="46" height="46" rx="15" />
        <path d="M15 13h3v12h-3zM30 14h3v10h-3zM21 36v-3a3 3 0 0 1 6 0v3z" />
      </svg>
      {host === undefined ? <span>{label ?? 'no host'}</span> : <b>{host}</b>}{' '}
      <span class={overLimit ? 'critical toned' : 'dim'}>
        {joinWithDots(formatOutletState({ state, stale }), state === 'on' && !stale && formatWatts(outlet.watts))}
      </span>
    </>
  )
  if (!shouldShowActionButtons()) return <div class="outlet">{content}</div>
  return (
    <button
      type="button"
      class="outlet"
      aria-haspopup="dialog"
      onClick={() => proposeAction(switchAction(target, state === 'off' ? 'on' : 'cycle'))}
    >
      {content}
    </button>
  )
}
