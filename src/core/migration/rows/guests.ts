type OldGuestRow = { readonly signs?: { readonly address?: string; readonly isOwnAddress?: boolean } }

/** Version 0.7.0 also stored the addresses of tunnels and bridges, so such an address has yet to be confirmed. */
export function upgradeGuestRow(row: OldGuestRow): object {
  const { signs } = row
  return signs?.address === undefined ? row : { ...row, signs: { ...signs, isOwnAddress: signs.isOwnAddress ?? false } }
}
