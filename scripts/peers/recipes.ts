/** How one independent program that tests talk to is had from Debian packages. */
export type Recipe = {
  /** The program's name: also its key in `peers.json`. */
  readonly name: string
  /** Other programs of the same packages, each with a key of its own. */
  readonly also?: readonly string[]
  /** Unpacked with every dependency that the system lacks. The first group that apt knows is taken. */
  readonly packages: readonly (readonly string[])[]
  /** Unpacked without dependencies: what these declare is much more than the one program needs. */
  readonly bare?: readonly string[]
  /** Of `packages` and their dependencies, only those whose names start with this: a kernel's name changes with each update. */
  readonly only?: string
  /** Glob patterns of what is deleted after unpacking, because it is large and no test needs it. */
  readonly without?: readonly string[]
  /** Installed by debootstrap with every package that it needs: a root that a test can live in, `.cache/peers/NAME/root`. */
  readonly ownRoot?: true
  /** Its root starts as a copy of this earlier recipe's, which is much quicker than a second debootstrap. */
  readonly basedOn?: string
  /** Even where another is installed: the oldest that people have is wanted, or several that fit together. */
  readonly alwaysUnpacked?: true
  /** Its scripts are Python: run with the distribution's own interpreter, for which the packages are built. */
  readonly python?: true
  /** It draws text: it sees the fonts of its packages and no others, so that a page looks the same everywhere. */
  readonly fonts?: true
  /** Run once after unpacking; its output must match, or the peer counts as missing. */
  readonly check: { readonly args: readonly string[]; readonly says: RegExp }
}

const DEBIAN = ['apt', '?essential', 'systemd', 'systemd-sysv', 'sudo', 'procps', 'libstdc++6', 'fping', 'iputils-ping']

export const RECIPES: readonly Recipe[] = [
  // A real ping of ourselves: unpacked, they lack the capability that lets an ordinary user open their socket.
  { name: 'fping', packages: [['fping']], check: { args: ['-c1', '127.0.0.1'], says: /1\/1\/0%/ } },
  { name: 'ping', packages: [['iputils-ping']], check: { args: ['-c1', '127.0.0.1'], says: /1 received/ } },
  { name: 'ip', packages: [['iproute2']], check: { args: ['-V'], says: /iproute2/ } },
  { name: 'ipmitool', packages: [['ipmitool']], check: { args: ['-V'], says: /ipmitool version/ } },
  { name: 'ipmi_sim', packages: [['openipmi']], check: { args: ['--help'], says: /config-file|IPMI/i } },
  {
    name: 'fence_ipmilan',
    packages: [
      ['fence-agents-ipmilan', 'python3-pexpect', 'python3-pycurl'],
      ['python3-pexpect', 'python3-pycurl'],
    ],
    // In Debian 12 one package holds all agents and asks for the client libraries of every cloud.
    bare: ['fence-agents'],
    python: true,
    check: { args: ['-o', 'metadata'], says: /<resource-agent name="fence_ipmilan"/ },
  },
  // The agents for rack PDUs, the Net-SNMP programs that they run, and an snmpd that plays the PDU.
  {
    name: 'fence_apc_snmp',
    also: ['fence_eaton_snmp'],
    packages: [
      ['fence-agents-apc-snmp', 'fence-agents-eaton-snmp', 'python3-pexpect', 'python3-pycurl'],
      ['python3-pexpect', 'python3-pycurl'],
    ],
    bare: ['fence-agents'],
    alwaysUnpacked: true,
    python: true,
    check: { args: ['-o', 'metadata'], says: /<resource-agent name="fence_apc_snmp"/ },
  },
  {
    name: 'snmpd',
    also: ['snmpget', 'snmpset', 'snmpwalk'],
    packages: [['snmpd', 'snmp']],
    alwaysUnpacked: true,
    check: { args: ['--version'], says: /NET-SNMP version/ },
  },
  // The web pages of these, which their dependencies are for, are not what tests look at.
  {
    name: 'prometheus',
    also: ['promtool'],
    packages: [],
    bare: ['prometheus'],
    check: { args: ['--version'], says: /prometheus, version/ },
  },
  {
    name: 'prometheus-alertmanager',
    also: ['amtool'],
    packages: [],
    bare: ['prometheus-alertmanager'],
    check: { args: ['--version'], says: /alertmanager, version/ },
  },
  {
    name: 'etcd',
    also: ['etcdctl'],
    packages: [],
    bare: ['etcd-server', 'etcd-client'],
    alwaysUnpacked: true,
    check: { args: ['--version'], says: /^etcd Version: 3/ },
  },
  // A Debian with systemd, on which tests install the program as its owner would.
  {
    name: 'systemctl',
    packages: [
      // Debian 12 asks for a sign that its /usr is merged; later ones have no such package.
      [...DEBIAN, 'usr-is-merged'],
      DEBIAN,
    ],
    bare: ['debootstrap'],
    ownRoot: true,
    check: { args: ['--version'], says: /^systemd \d/ },
  },
  // The same with what a Proxmox host or a guest has: tests log in to it, update it and reboot it.
  {
    name: 'apt-get',
    packages: [['openssh-server', 'dbus', 'python3', 'python3-apt', 'curl', 'iproute2', 'ifupdown2']],
    ownRoot: true,
    basedOn: 'systemctl',
    check: { args: ['--version'], says: /^apt \d/ },
  },
  {
    name: 'kubectl',
    packages: [['kubernetes-client']],
    alwaysUnpacked: true,
    check: { args: ['version', '--client'], says: /Client Version/ },
  },
  {
    name: 'ansible-playbook',
    also: ['ansible', 'ansible-config', 'ansible-doc', 'ansible-galaxy', 'ansible-inventory', 'ansible-lint'],
    packages: [['ansible-core', 'ansible-lint']],
    alwaysUnpacked: true,
    python: true,
    check: { args: ['--version'], says: /ansible-playbook \[core/ },
  },
  { name: 'shellcheck', packages: [['shellcheck']], check: { args: ['--version'], says: /ShellCheck/ } },
  // What a container image is built, kept and run by.
  {
    name: 'podman',
    also: ['buildah', 'skopeo', 'docker-registry', 'conmon', 'runc'],
    packages: [['podman', 'buildah', 'skopeo', 'docker-registry', 'conmon', 'runc']],
    alwaysUnpacked: true,
    check: { args: ['--version'], says: /podman version/ },
  },
  {
    name: 'qemu-system-x86_64',
    also: ['qemu-ga'],
    packages: [['qemu-system-x86', 'qemu-guest-agent']],
    bare: ['qemu-guest-agent', 'qemu-system-common', 'qemu-system-data', 'seabios'],
    alwaysUnpacked: true,
    check: { args: ['--version'], says: /QEMU emulator version/ },
  },
  // What QEMU boots: Debian's kernel with its modules, and a static busybox as all of userland.
  {
    name: 'busybox',
    packages: [['linux-image-amd64']],
    only: 'linux-image-',
    bare: ['busybox-static'],
    without: ['{usr/,}lib/modules/*/kernel/{sound,drivers/{gpu,media,iio,infiniband,staging,net/wireless}}'],
    alwaysUnpacked: true,
    check: { args: ['--help'], says: /BusyBox v/ },
  },
  // What decides whether a host boots. Tests lay these over the root of `apt-get`, which has their other libraries.
  {
    name: 'grub-editenv',
    packages: [['libdevmapper1.02.1']],
    bare: [
      ...[
        'grub-common',
        'grub2-common',
        'grub-pc-bin',
        'libefiboot1',
        'libefivar1',
        'systemd-boot',
        'systemd-boot-efi',
      ],
      ...['ovmf', 'dosfstools', 'lvm2', 'libaio1', 'libdevmapper-event1.02.1', 'dkms'],
    ],
    alwaysUnpacked: true,
    check: { args: ['--version'], says: /\(GRUB\)/ },
  },
  { name: 'sshd', packages: [['openssh-server']], check: { args: ['-?'], says: /OpenSSH_/ } },
  // upsd of Debian keeps its certificate in a database of NSS.
  { name: 'certutil', packages: [['libnss3-tools']], check: { args: ['-H'], says: /certutil/ } },
  // Its scripts start services; the programs themselves ask for nothing but their libraries.
  {
    name: 'upsd',
    also: ['dummy-ups', 'upsmon', 'upsc', 'upsrw', 'upscmd'],
    packages: [['libnss3', 'libwrap0', 'libltdl7']],
    bare: ['nut-server', 'nut-client', 'libupsclient6'],
    check: { args: ['-V'], says: /Network UPS Tools upsd/ },
  },
  {
    name: 'chromium',
    // What the program reads from its own folder is in chromium-common, which the system may have already.
    packages: [['chromium']],
    bare: ['chromium-common', 'fonts-roboto-unhinted', 'fonts-dejavu-core'],
    fonts: true,
    check: { args: ['--version'], says: /^Chromium \d/ },
  },
]
