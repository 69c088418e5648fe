import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { peer } from '../../peers/find-peer.ts'

export type Place = { readonly address: string; readonly enter: readonly string[] }

/** The addresses of the lab's hosts and strip. They are on the loopback interface of the router's namespace. */
export const LAB = '127.128.0.0/9'
const ROUTE_LOOPBACK = '/proc/sys/net/ipv4/conf/all/route_localnet'

function ip(commands: readonly string[], enter: readonly string[] = []): void {
  const found = peer('ip')
  const [program = '', ...given] = [...enter, 'path' in found ? found.path : 'ip', '-batch', '-']
  execFileSync(program, given, { input: commands.join('\n') })
}

/** Turns this process's network namespace, which must be a new one, into a router between other namespaces. */
export class Network {
  #places = 0

  constructor() {
    if (process.pid !== 1 || readFileSync('/proc/net/route', 'utf8').trim().includes('\n')) {
      throw new Error('to be run in namespaces of its own, by chaos.test.ts')
    }
    ip(['link set lo up'])
    for (const file of ['/proc/sys/net/ipv4/ip_forward', ROUTE_LOOPBACK]) writeFileSync(file, '1')
  }

  /** Adds a namespace that acts as one machine. It is removed when this process exits. */
  async add(): Promise<Place> {
    this.#places += 1
    const [link, net] = [`to${this.#places}`, `10.78.${this.#places}`]
    const holder = spawn('unshare', ['--net', 'sh', '-c', `echo 1 > ${ROUTE_LOOPBACK}; echo; exec cat`])
    await once(holder.stdout, 'data')
    const enter = ['nsenter', `--net=/proc/${holder.pid}/ns/net`]
    ip([
      `link add ${link} type veth peer name eth0 netns ${holder.pid}`,
      `addr add ${net}.1/24 dev ${link}`,
      `link set ${link} up`,
    ])
    ip(['link set lo up', 'addr del 127.0.0.1/8 dev lo', 'addr add 127.0.0.1/32 dev lo'], enter)
    ip([`addr add ${net}.2/24 dev eth0`, 'link set eth0 up', `route add default via ${net}.1`], enter)
    return { address: `${net}.2`, enter }
  }

  /** Drops all packets in one direction. Returns a function that undoes this. */
  drop(from: readonly string[], to: readonly string[]): () => void {
    const rules = from.flatMap((one) => to.map((other) => `from ${one} to ${other} blackhole`))
    ip(rules.map((rule) => `rule add ${rule}`))
    return () => ip(rules.map((rule) => `rule del ${rule}`))
  }

  /** Drops all packets in both directions. Returns a function that undoes this. */
  split(one: readonly string[], other: readonly string[]): () => void {
    const [there, back] = [this.drop(one, other), this.drop(other, one)]
    return () => {
      there()
      back()
    }
  }
}
