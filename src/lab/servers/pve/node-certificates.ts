import { createPrivateKey, createPublicKey } from 'node:crypto'
import { findNode, type World } from '../../world/index.ts'
import { LAB_CERTIFICATE, LAB_KEY } from '../certificate.ts'
import { issueCertificate } from '../x509.ts'
import type { PveOptions } from './options.ts'

/** The subject of `LAB_CERTIFICATE`. */
const CA_SUBJECT = { organization: 'proxmox-watchdog lab only', name: 'pve-lab.invalid' }

/**
 * Provides the hosts' TLS certificates. As in Proxmox, the cluster's CA signs a certificate for each node's address and
 * name. Nodes do not send the CA certificate in their chain. All certificates share one key pair, `LAB_KEY`.
 */
export class NodeCertificates {
  readonly #world: World
  readonly #options: PveOptions
  readonly #certificatesByHost = new Map<string, string>()

  constructor(world: World, options: PveOptions) {
    this.#world = world
    this.#options = options
  }

  get(host: string): { readonly builtIn: string; readonly custom?: string } {
    return { builtIn: this.#getNodeCertificate(host), custom: this.#options.customCertificates?.[host] }
  }

  #getNodeCertificate(host: string): string {
    const node = this.#options.hasPerNodeCertificates ? findNode(this.#world, host)?.node : undefined
    if (node === undefined) return LAB_CERTIFICATE
    const certificate =
      this.#certificatesByHost.get(host) ??
      issueCertificate({
        subject: { organization: 'Proxmox Virtual Environment', name: `${host}.lab.invalid` },
        publicKey: createPublicKey(LAB_KEY),
        issuer: CA_SUBJECT,
        issuerKey: createPrivateKey(LAB_KEY),
        subjectAltNames: [node.address, host, `${host}.lab.invalid`],
        isCertificateAuthority: false,
        fromMs: Date.UTC(2020, 0),
        untilMs: Date.UTC(2049, 0),
      })
    this.#certificatesByHost.set(host, certificate)
    return certificate
  }
}
