#!/bin/sh
# Becomes the systemd of a Debian of its own, from within new namespaces (see debian.ts). Everything that it could write on
# is in memory or read-only, and all of it is gone with its process. Arguments: its installed root, an empty folder,
# the folder for what it writes (the same, unless that is to outlast a reboot), then pairs of a folder of ours and where
# it is to be seen.
set -e
lower=$1 stage=$2 disk=$3
shift 3
root=$stage/root
mount --make-rprivate /
mount -t tmpfs -o mode=755 tmpfs "$stage"
mkdir -p "$disk/upper" "$disk/work" "$root"
mount -t overlay -o "lowerdir=$lower,upperdir=$disk/upper,workdir=$disk/work,index=off" overlay "$root"
mount -t proc proc "$root/proc"
# These belong to the machine: the settings of its kernel are none of ours.
for path in sys sysrq-trigger; do
  [ ! -e "$root/proc/$path" ] || { mount --bind "$root/proc/$path" "$root/proc/$path"; mount -o remount,bind,ro "$root/proc/$path"; }
done
cat /proc/sys/kernel/random/uuid >"$stage/boot_id"
mount --bind "$stage/boot_id" "$root/proc/sys/kernel/random/boot_id"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
for name in null zero full random urandom tty; do
  touch "$root/dev/$name"
  mount --bind "/dev/$name" "$root/dev/$name"
done
mkdir "$root/dev/pts" "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=0666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
ln -s /proc/self/fd "$root/dev/fd"
mkdir -p "$root/old"
while [ $# -gt 0 ]; do
  mkdir -p "$root$2"
  mount --bind "$1" "$root$2"
  mount -o remount,bind,ro "$root$2"
  shift 2
done
# The checkout is read-only. Without a compile cache, every command would strip the types of its source again.
cache=$root/opt/proxmox-watchdog/node_modules/.cache/node
[ ! -d "$cache" ] || mount -t tmpfs -o mode=1777 tmpfs "$cache"
cd "$root"
name=$(cat etc/hostname)
if [ ! -d home/owner ]; then
  echo "127.0.0.1 localhost $name" >etc/hosts
  : >etc/machine-id
  chroot . useradd --create-home --shell /bin/bash owner
  echo 'owner ALL=(ALL) NOPASSWD: ALL' >etc/sudoers.d/owner
  chmod 440 etc/sudoers.d/owner
fi
pivot_root . old
hostname "$name"
umount -l /old
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog,-audit_control,-audit_read,-audit_write,-mac_admin,-mac_override,-wake_alarm \
  env -i container=test PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 \
  /sbin/init --unit=multi-user.target --log-target=null
