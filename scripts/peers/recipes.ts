/** Describes how to get one third-party program for the tests from Debian packages or conda-forge. */
export type Recipe = {
  /** The name of the program, which is also its key in `peers.json`. */
  readonly name: string
  /** Other programs from the same packages. Each gets its own key in `peers.json`. */
  readonly extraPrograms?: readonly string[]
  /**
   * Alternative groups of packages. The first group that is available in apt is unpacked, with all dependencies that
   * the system lacks.
   */
  readonly packages: readonly (readonly string[])[]
  /** A package of conda-forge, for a program that Debian lacks. Fetching it needs micromamba. */
  readonly condaPackage?: string
  /** Packages to unpack without their dependencies. Use this if the program does not need most of the dependencies. */
  readonly packagesWithoutDeps?: readonly string[]
  /**
   * A package name prefix. If set, packages and dependencies without this prefix are ignored. An exact name would not
   * work for kernel packages, whose names change with each update.
   */
  readonly only?: string
  /** Glob patterns of large files that no test needs. They are deleted after unpacking. */
  readonly excludedGlobs?: readonly string[]
  /** Installs a complete root file system with debootstrap into `.cache/peers/NAME/root`, in which tests can run. */
  readonly needsRootFilesystem?: true
  /**
   * The name of an earlier recipe whose root file system is copied and extended. Copying is much faster than running
   * debootstrap again.
   */
  readonly baseRecipe?: string
  /**
   * Unpacks the program even if it is already installed. Use this to test against the oldest version in common use, or
   * if several programs need matching versions.
   */
  readonly forceUnpack?: true
  /** Runs the program with the distribution's Python interpreter, for which its packages are built. */
  readonly usesSystemPython?: true
  /** Restricts the program to the fonts in its packages, so that a page looks the same on every machine. */
  readonly usesBundledFonts?: true
  /**
   * A command that is run once after unpacking, to check that the program works. The program is treated as missing
   * unless the output matches `expectedOutput`.
   */
  readonly check: { readonly args: readonly string[]; readonly expectedOutput: RegExp }
}

const BASE_DEBIAN_PACKAGES = [
  'apt',
  '?essential',
  'systemd',
  'systemd-sysv',
  'sudo',
  'procps',
  'libatomic1',
  'libstdc++6',
  'fping',
  'iputils-ping',
]

export const RECIPES: readonly Recipe[] = [
  // The checks for fping and ping send a real ping to loopback. An unpacked binary lacks the capability that lets
  // ordinary users open a raw socket, so it may start but be unable to ping.
  { name: 'fping', packages: [['fping']], check: { args: ['-c1', '127.0.0.1'], expectedOutput: /1\/1\/0%/ } },
  { name: 'ping', packages: [['iputils-ping']], check: { args: ['-c1', '127.0.0.1'], expectedOutput: /1 received/ } },
  {
    name: 'ip',
    extraPrograms: ['bridge'],
    packages: [['iproute2']],
    check: { args: ['-V'], expectedOutput: /iproute2/ },
  },
  { name: 'dnsmasq', packages: [['dnsmasq-base']], check: { args: ['--version'], expectedOutput: /Dnsmasq version/ } },
  { name: 'ipmitool', packages: [['ipmitool']], check: { args: ['-V'], expectedOutput: /ipmitool version/ } },
  { name: 'ipmi_sim', packages: [['openipmi']], check: { args: ['--help'], expectedOutput: /config-file|IPMI/i } },
  {
    name: 'fence_ipmilan',
    packages: [
      ['fence-agents-ipmilan', 'python3-pexpect', 'python3-pycurl'],
      ['python3-pexpect', 'python3-pycurl'],
    ],
    // In Debian 12, this one package contains all fence agents. Its dependencies are skipped because they include the
    // client libraries of every cloud provider.
    packagesWithoutDeps: ['fence-agents'],
    usesSystemPython: true,
    check: { args: ['-o', 'metadata'], expectedOutput: /<resource-agent name="fence_ipmilan"/ },
  },
  // These are the fence agents for rack PDUs, the Net-SNMP programs that they run, and an snmpd that acts as the PDU.
  {
    name: 'fence_apc_snmp',
    extraPrograms: ['fence_eaton_snmp'],
    packages: [
      ['fence-agents-apc-snmp', 'fence-agents-eaton-snmp', 'python3-pexpect', 'python3-pycurl'],
      ['python3-pexpect', 'python3-pycurl'],
    ],
    packagesWithoutDeps: ['fence-agents'],
    forceUnpack: true,
    usesSystemPython: true,
    check: { args: ['-o', 'metadata'], expectedOutput: /<resource-agent name="fence_apc_snmp"/ },
  },
  {
    name: 'snmpd',
    extraPrograms: ['snmpget', 'snmpset', 'snmpwalk'],
    packages: [['snmpd', 'snmp']],
    forceUnpack: true,
    check: { args: ['--version'], expectedOutput: /NET-SNMP version/ },
  },
  // These packages are unpacked without their dependencies, which are needed only for web interfaces that the tests do
  // not use.
  {
    name: 'prometheus',
    extraPrograms: ['promtool'],
    packages: [],
    packagesWithoutDeps: ['prometheus'],
    check: { args: ['--version'], expectedOutput: /prometheus, version/ },
  },
  {
    name: 'prometheus-alertmanager',
    extraPrograms: ['amtool'],
    packages: [],
    packagesWithoutDeps: ['prometheus-alertmanager'],
    check: { args: ['--version'], expectedOutput: /alertmanager, version/ },
  },
  {
    name: 'etcd',
    extraPrograms: ['etcdctl'],
    packages: [],
    packagesWithoutDeps: ['etcd-server', 'etcd-client'],
    forceUnpack: true,
    check: { args: ['--version'], expectedOutput: /^etcd Version: 3/ },
  },
  // This recipe builds a Debian root file system that runs systemd. Tests install the watchdog in it just as a user
  // would.
  {
    name: 'systemctl',
    packages: [
      // Debian 12 requires this marker package for a merged /usr. Later releases do not have it.
      [...BASE_DEBIAN_PACKAGES, 'usr-is-merged'],
      BASE_DEBIAN_PACKAGES,
    ],
    packagesWithoutDeps: ['debootstrap'],
    needsRootFilesystem: true,
    check: { args: ['--version'], expectedOutput: /^systemd \d/ },
  },
  // This recipe extends the systemd root file system with the software of a Proxmox host or guest. Tests log in to the
  // resulting system, update it and reboot it.
  {
    name: 'apt-get',
    packages: [['openssh-server', 'dbus', 'python3', 'python3-apt', 'curl', 'iproute2', 'ifupdown2']],
    needsRootFilesystem: true,
    baseRecipe: 'systemctl',
    check: { args: ['--version'], expectedOutput: /^apt \d/ },
  },
  {
    name: 'kubectl',
    packages: [['kubernetes-client']],
    forceUnpack: true,
    check: { args: ['version', '--client'], expectedOutput: /Client Version/ },
  },
  {
    name: 'ansible-playbook',
    extraPrograms: ['ansible', 'ansible-config', 'ansible-doc', 'ansible-galaxy', 'ansible-inventory', 'ansible-lint'],
    packages: [['ansible-core', 'ansible-lint']],
    forceUnpack: true,
    usesSystemPython: true,
    check: { args: ['--version'], expectedOutput: /ansible-playbook \[core/ },
  },
  { name: 'shellcheck', packages: [['shellcheck']], check: { args: ['--version'], expectedOutput: /ShellCheck/ } },
  { name: 'wget', packages: [['wget']], check: { args: ['--version'], expectedOutput: /GNU Wget/ } },
  {
    name: 'transmission-daemon',
    packages: [['transmission-daemon']],
    check: { args: ['--version'], expectedOutput: /^transmission-daemon \d/ },
  },
  // An installed `ntfy` may be an unrelated Python program of the same name.
  {
    name: 'ntfy',
    packages: [],
    condaPackage: 'ntfy',
    forceUnpack: true,
    check: { args: ['serve', '--help'], expectedOutput: /listen-http/ },
  },
  // These tools build, store and run container images.
  {
    name: 'podman',
    extraPrograms: ['buildah', 'skopeo', 'docker-registry', 'conmon', 'runc'],
    packages: [['podman', 'buildah', 'skopeo', 'docker-registry', 'conmon', 'runc']],
    forceUnpack: true,
    check: { args: ['--version'], expectedOutput: /podman version/ },
  },
  {
    name: 'qemu-system-x86_64',
    extraPrograms: ['qemu-ga'],
    packages: [['qemu-system-x86', 'qemu-guest-agent']],
    packagesWithoutDeps: ['qemu-guest-agent', 'qemu-system-common', 'qemu-system-data', 'seabios'],
    forceUnpack: true,
    check: { args: ['--version'], expectedOutput: /QEMU emulator version/ },
  },
  // QEMU boots Debian's kernel and modules, with a static busybox as the whole userland.
  {
    name: 'busybox',
    packages: [['linux-image-amd64']],
    only: 'linux-image-',
    packagesWithoutDeps: ['busybox-static'],
    excludedGlobs: ['{usr/,}lib/modules/*/kernel/{sound,drivers/{gpu,media,iio,infiniband,staging,net/wireless}}'],
    forceUnpack: true,
    check: { args: ['--help'], expectedOutput: /BusyBox v/ },
  },
  // This recipe provides boot loaders and related tools. Tests overlay these files on the root file system of the
  // `apt-get` recipe, which supplies the libraries that are not unpacked here.
  {
    name: 'grub-editenv',
    packages: [['libdevmapper1.02.1']],
    packagesWithoutDeps: [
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
    forceUnpack: true,
    check: { args: ['--version'], expectedOutput: /\(GRUB\)/ },
  },
  { name: 'sshd', packages: [['openssh-server']], check: { args: ['-?'], expectedOutput: /OpenSSH_/ } },
  {
    name: 'dropbear',
    packages: [['dropbear-bin']],
    check: { args: ['-V'], expectedOutput: /^Dropbear v/ },
  },
  { name: 'dropbearkey', packages: [['dropbear-bin']], check: { args: ['-h'], expectedOutput: /dropbearkey/ } },
  // Debian's upsd keeps its certificate in an NSS database.
  { name: 'certutil', packages: [['libnss3-tools']], check: { args: ['-H'], expectedOutput: /certutil/ } },
  // The NUT packages are unpacked rather than installed, because their install scripts would start services. The
  // programs need no dependencies other than shared libraries.
  {
    name: 'upsd',
    extraPrograms: ['dummy-ups', 'upsmon', 'upsc', 'upsrw', 'upscmd'],
    packages: [['libnss3', 'libwrap0', 'libltdl7']],
    packagesWithoutDeps: ['nut-server', 'nut-client', 'libupsclient6'],
    check: { args: ['-V'], expectedOutput: /Network UPS Tools upsd/ },
  },
  {
    name: 'chromium',
    // Chromium expects the files of chromium-common in the same directory as its binary, so that package is unpacked
    // even if it is already installed.
    packages: [['chromium']],
    packagesWithoutDeps: ['chromium-common', 'fonts-roboto-unhinted', 'fonts-dejavu-core'],
    usesBundledFonts: true,
    check: { args: ['--version'], expectedOutput: /^Chromium \d/ },
  },
]
