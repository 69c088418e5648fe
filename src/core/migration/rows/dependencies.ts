type OldProvider = { readonly guest?: { readonly isStopped: boolean; readonly hasRun?: boolean } }
type OldDependencyRow = { readonly services: readonly { readonly providers: readonly OldProvider[] }[] }

export function upgradeDependencyRow(row: OldDependencyRow): object {
  const services = row.services.map((service) => ({ ...service, providers: service.providers.map(upgradeProvider) }))
  return { ...row, services }
}

/** Without `hasRun`, a guest is known to have run as the provider only if it was running when the map was stored. */
function upgradeProvider(provider: OldProvider): object {
  const { guest } = provider
  return guest === undefined ? provider : { ...provider, guest: { ...guest, hasRun: guest.hasRun ?? !guest.isStopped } }
}
