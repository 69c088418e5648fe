type OldMetaRow = { readonly recordsProvenOutlets?: boolean; readonly awaitsConfiguration?: boolean }

/** Without `recordsProvenOutlets`, the state does not say which outlets are proven. `../finish.ts` works that out. */
export function upgradeMetaRow({ recordsProvenOutlets, ...row }: OldMetaRow): object {
  return { ...row, awaitsConfiguration: row.awaitsConfiguration ?? recordsProvenOutlets !== true }
}
