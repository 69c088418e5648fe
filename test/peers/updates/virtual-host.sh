#!/bin/sh
# Process 1 of the virtual machine of virtual-host.ts. The first boot, which has no boot loader, installs one.
set -e
export PATH=/usr/local/sbin:/usr/sbin:/usr/bin DM_DISABLE_UDEV=1
layout=$(cat /etc/layout)
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mount -t tmpfs run /run
[ ! -d /sys/firmware/efi ] || mount -t efivarfs efivarfs /sys/firmware/efi/efivars
mkdir -p /run/sshd /run/lock /dev/disk/by-uuid
ln -s ../../vda1 /dev/disk/by-uuid/AAAA-0001

install_loader() {
  # One partition from 1 MiB on, of the type of an EFI system partition.
  printf 'o\nn\np\n1\n2048\n\nt\nef\nw\n' | busybox fdisk -u /dev/vda >/dev/null
  if [ "$layout" = grub-on-lvm ]; then
    vgcreate pve /dev/vda1
    lvcreate -Zn -l 100%FREE -n boot pve
    mkfs.vfat /dev/mapper/pve-boot
    mount /dev/mapper/pve-boot /mnt
    cp /boot/* /mnt
    umount /mnt
    mount /dev/mapper/pve-boot /boot
    grub-install --target i386-pc /dev/vda
    update-grub
    return
  fi
  mkfs.vfat -F 32 -i AAAA0001 /dev/vda1
  mount -t vfat /dev/vda1 /mnt
  if [ "$layout" = systemd-boot ]; then
    mkdir -p /mnt/EFI/proxmox
    SYSTEMD_RELAX_ESP_CHECKS=1 bootctl --no-variables --esp-path /mnt install
    printf 'timeout 0\ndefault proxmox-*\n' >/mnt/loader/loader.conf
  else
    grub-install --target i386-pc --boot-directory /mnt /dev/vda
    mkdir /boot/grub
    update-grub
  fi
  umount /mnt
  echo AAAA-0001 >/etc/kernel/proxmox-boot-uuids
  proxmox-boot-tool refresh
}

if [ ! -b /dev/vda1 ]; then
  install_loader
  sync
elif [ "$layout" = grub-on-lvm ]; then
  vgchange -ay
  mount /dev/mapper/pve-boot /boot
fi
ip address add 10.0.2.15/24 dev eth0
ip link set eth0 up
exec /usr/sbin/sshd -De -h /etc/ssh/key -o AuthorizedKeysFile=/etc/ssh/key.pub -o KexAlgorithms=curve25519-sha256
