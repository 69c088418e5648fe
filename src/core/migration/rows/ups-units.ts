type OldUpsUnitRow = { readonly tells?: readonly string[]; readonly chargePercent?: number }

/** Without a list of the sensors that work, a stored charge shows that the UPS measures it. */
export function upgradeUpsUnitRow(row: OldUpsUnitRow): object {
  const { tells, chargePercent = 0 } = row
  return tells === undefined && chargePercent > 0 ? { ...row, tells: ['charge'] } : row
}
