import { X509Certificate } from 'node:crypto'
import { KERNEL_PACKAGE } from '../../world/package-system.ts'
import { LAB_CERTIFICATE } from '../certificate.ts'
import type { RouteHandler } from './api-call.ts'

/** Lists the pending updates. The field names are capitalised, as in apt. */
export const listPendingUpdates: RouteHandler = ({ node }) => {
  return node.updates.map(({ package: name, from, to }) => ({
    Package: name,
    Title: name,
    Description: name,
    OldVersion: from,
    Version: to,
    Origin: 'Proxmox',
    Arch: 'amd64',
    Section: 'admin',
    Priority: 'optional',
  }))
}

const INSTALLED_PACKAGES = [
  'proxmox-ve',
  'pve-manager',
  'corosync',
  'libknet1',
  'pve-ha-manager',
  'pve-cluster',
  KERNEL_PACKAGE,
] as const

/**
 * Lists the installed packages. The running kernel is reported in a field of the `proxmox-ve` entry, and each installed
 * kernel has its own entry.
 */
export const listPackageVersions: RouteHandler = ({ node, version }) => {
  const findUpdate = (name: string) => node.updates.find((update) => update.package === name)
  const buildRow = (name: string, installedVersion: string) => ({
    Package: name,
    Title: name,
    Description: name,
    Version: findUpdate(name)?.to ?? installedVersion,
    OldVersion: findUpdate(name)?.from ?? installedVersion,
    CurrentState: 'Installed',
    Origin: 'Proxmox',
    Arch: 'amd64',
    Section: 'admin',
    Priority: 'optional',
  })
  const managerVersion = version === '7.4' ? '7.4-17' : version === '8.4' ? '8.4.14' : '9.2.11'
  const kernels = [...new Set([node.newestKernel, node.runningKernel])]
  return [
    ...INSTALLED_PACKAGES.map((name) => {
      const packageRow = buildRow(name, name === 'pve-manager' ? managerVersion : `${version}.0`)
      if (name === 'proxmox-ve') return { ...packageRow, RunningKernel: node.runningKernel }
      return name === 'pve-manager'
        ? { ...packageRow, ManagerVersion: managerVersion, RunningKernel: node.runningKernel }
        : packageRow
    }),
    ...kernels.map((kernel) => buildRow(`proxmox-kernel-${kernel}-signed`, kernel.replace(/-pve$/, ''))),
    { ...buildRow('ceph-fuse', '19.2.3-pve1'), CurrentState: 'NotInstalled' },
  ]
}

export const listCertificates: RouteHandler = ({ world, node, wallClock, certificates }) => {
  const { builtIn = LAB_CERTIFICATE, custom } = certificates ?? {}
  const listAltNames = (pem: string) =>
    new X509Certificate(pem).subjectAltName?.split(', ').map((name) => name.split(':')[1])
  const { certificateLifetimeMs: lifetimeMs, certificateExpiresAtMs } = node
  const renewedAtMs = world.nowMs - (world.nowMs % 86_400_000)
  const notafter = wallClock.toUnixSeconds(lifetimeMs === undefined ? certificateExpiresAtMs : renewedAtMs + lifetimeMs)
  const buildEntry = (filename: string, pem: string, subject: string) => ({
    filename,
    subject,
    issuer: '/CN=Proxmox Virtual Environment/OU=lab/O=PVE Cluster Manager CA',
    fingerprint: new X509Certificate(pem).fingerprint256,
    notbefore: notafter - (lifetimeMs === undefined ? 730 * 86_400 : lifetimeMs / 1000),
    notafter,
    'public-key-type': 'rsaEncryption',
    'public-key-bits': 2048,
    san: [node.address, node.name, `${node.name}.lab.invalid`],
    pem,
  })
  return [
    {
      ...buildEntry(
        'pve-root-ca.pem',
        LAB_CERTIFICATE,
        '/CN=Proxmox Virtual Environment/OU=lab/O=PVE Cluster Manager CA',
      ),
      san: [],
    },
    buildEntry(
      'pve-ssl.pem',
      builtIn,
      `/OU=PVE Cluster Node/O=Proxmox Virtual Environment/CN=${node.name}.lab.invalid`,
    ),
    ...(custom === undefined
      ? []
      : [{ ...buildEntry('pveproxy-ssl.pem', custom, `/CN=${node.name}`), san: listAltNames(custom) }]),
  ]
}
