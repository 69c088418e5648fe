# shellcheck shell=sh
# These functions boot a kernel once as a trial. File and entry names follow proxmox-kernel-helper 9.2.0
# (proxmox-boot-tool, zz-proxmox-boot). Its `pin --next-boot` is not usable, because a service removes that pin only
# after a successful boot, so a kernel that hangs would be booted again and again.

PIN=/etc/kernel/proxmox-boot-pin
NEXT_BOOT_PIN=/etc/kernel/next-boot-pin
ESP_LIST=/etc/kernel/proxmox-boot-uuids
EFI_VARIABLES=/sys/firmware/efi/efivars
# This file has one line of colon-separated fields: the fallback kernel, the kernel that the administrator had pinned,
# and the kernel that the administrator had selected in any way.
TRIAL=$STATE/kernel-trial

# An EFI variable has four bytes of attributes followed by UTF-16. efivarfs cannot seek, so tail reads from a pipe.
# shellcheck disable=SC2002
loader_variable() {
  cat "$EFI_VARIABLES/$1-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f" 2>/dev/null | tail -c +5 | tr -d '\0'
}

loader() {
  case $(loader_variable LoaderInfo) in
    systemd-boot*) echo systemd-boot ;;
    *) if [ -f /boot/grub/grub.cfg ]; then echo grub; else echo unknown; fi ;;
  esac
}

# Succeeds if the kernel pin was set by the watchdog, and the administrator has not pinned any kernel since.
in_trial() {
  [ -s "$TRIAL" ] && IFS=: read -r fallback owners_pin chosen <"$TRIAL" &&
    [ "$(first_line "$PIN")" = "$fallback" ] && [ -z "$(find "$PIN" -newer "$TRIAL.pinned" 2>/dev/null)" ]
}

# Prints the kernel that the administrator has selected instead of the newest one, if any.
owners_choice() {
  saved=$(loader_variable LoaderEntryDefault | sed 's/^proxmox-//; s/\.conf$//')
  if [ -f "/boot/vmlinuz-$saved" ] && [ "$(loader)" = systemd-boot ]; then
    echo "$saved"
  elif [ ! -s "$NEXT_BOOT_PIN" ] && in_trial; then
    echo "$chosen"
  elif [ -s "$PIN" ] || [ -s "$NEXT_BOOT_PIN" ]; then
    next_kernel ''
  else
    next_kernel '' | grep -vxF "$(newest_kernel /boot)"
  fi
}

# Sets $running to the running kernel, and $next to the kernel that the next boot will use.
report_kernels() {
  running=$(uname -r)
  next=$(owners_choice)
  if [ -n "$next" ]; then echo 'pinned yes'; else next=$(newest_kernel /boot); fi
  echo "running $running"
  echo "next ${next:=$running}"
  if in_trial; then echo "fallback $fallback"; fi
}

why_no_one_shot() {
  if ! has proxmox-boot-tool; then
    echo 'proxmox-boot-tool is not installed'
  elif [ -s "$NEXT_BOOT_PIN" ]; then
    echo 'a kernel is pinned with --next-boot'
  elif [ ! -f "/boot/vmlinuz-$(uname -r)" ]; then
    echo 'the running kernel is no longer installed'
  else
    case $(loader) in
      grub) why_not_grub ;;
      systemd-boot) why_not_systemd_boot ;;
      *) echo 'the boot loader is neither GRUB nor systemd-boot' ;;
    esac
  fi
}

# GRUB overwrites the blocks of grubenv in place, which it does only on a plain partition without checksums.
why_not_grub() {
  grep -q gnulinux-advanced- /boot/grub/grub.cfg || { echo 'GRUB has no submenu, which kernel pins need'; return; }
  [ ! -s "$ESP_LIST" ] || return 0
  if ! layers=$(grub-probe --target=abstraction /boot/grub) || ! format=$(grub-probe --target=fs /boot/grub); then
    echo 'grub-probe cannot identify the disk of /boot/grub'
    return
  fi 2>/dev/null
  case $layers:$format in
    *lvm*) echo 'GRUB cannot write to LVM' ;;
    *:zfs) echo 'GRUB cannot write to ZFS' ;;
    *[a-z]*:*) echo 'GRUB cannot write to software RAID or an encrypted disk' ;;
    *:ext2 | *:fat | *:xfs) ;;
    *) echo "GRUB cannot write to $format" ;;
  esac
}

why_not_systemd_boot() {
  if [ ! -s "$ESP_LIST" ]; then
    echo 'systemd-boot is not managed by proxmox-boot-tool'
  elif ! has bootctl; then
    echo 'bootctl is not installed'
  elif [ -n "$(loader_variable LoaderEntryDefault)" ]; then
    echo "a default entry set with 'bootctl set-default' or in the boot menu overrides kernel pins"
  elif ! grep -q " $EFI_VARIABLES efivarfs rw" /proc/mounts; then
    echo 'the EFI variables are read-only'
  fi
}

# Calls a function for each directory that the firmware might boot from. Like Proxmox, it skips missing disks.
on_boot_partitions() {
  [ -s "$ESP_LIST" ] || { "$1" /boot; return; }
  must mkdir -p "$RUN/esp"
  found=no
  while read -r uuid || [ -n "$uuid" ]; do
    [ -b "/dev/disk/by-uuid/$uuid" ] || continue
    found=yes
    must mount -t vfat -o umask=0077 "/dev/disk/by-uuid/$uuid" "$RUN/esp"
    ("$1" "$RUN/esp")
    code=$?
    must umount "$RUN/esp"
    [ "$code" = 0 ] || exit "$code"
  done <"$ESP_LIST"
  [ "$found" = yes ] || refuse "no boot partition was found, see 'proxmox-boot-tool status'"
}

# Pins the kernel $1, or removes the pin if $1 is empty so that the newest kernel boots.
set_pin() {
  once=$(first_line "$NEXT_BOOT_PIN")
  if [ -n "$1" ]; then must proxmox-boot-tool kernel pin "$1"; else must proxmox-boot-tool kernel unpin; fi
  # `unpin` removes both kinds of pin.
  [ -z "$once" ] || must proxmox-boot-tool kernel pin "$once" --next-boot
  [ ! -s "$ESP_LIST" ] || must proxmox-boot-tool refresh
}

not_taken() { refuse "the boot loader did not take $1, see 'proxmox-boot-tool status'"; }

clear_grub() {
  must grub-editenv "$1/grub/grubenv" unset next_entry
  must sync -f "$1/grub"
}

arm_grub() {
  clear_grub "$1"
  [ "$(grub_kernel "$1/grub")" = "$old" ] || not_taken "$old as its default"
  grep -q 'save_env next_entry' "$1/grub/grub.cfg" || refuse 'grub.cfg does not clear next_entry'
  device=$(sed -n "s/^submenu .*'gnulinux-advanced-\([^']*\)'.*/\1/p" "$1/grub/grub.cfg" | head -n 1)
  must grub-editenv "$1/grub/grubenv" set "next_entry=gnulinux-advanced-$device>gnulinux-$new-advanced-$device"
  must sync -f "$1/grub"
  [ "$(grub_kernel "$1/grub")" = "$new" ] || not_taken "$new for the next boot"
}

# Verifies the boot entries, because `proxmox-boot-tool refresh` succeeds even if it skips a partition or a kernel.
verify_entries() {
  grep -qsxF "default proxmox-$old.conf" "$1/loader/loader.conf" || not_taken "$old as its default"
  for kernel in "$old" "$new"; do
    [ -s "$1/loader/entries/proxmox-$kernel.conf" ] || not_taken "an entry for $kernel"
  done
}

arm() {
  set_pin "$old"
  must touch -r "$PIN" "$TRIAL.pinned"
  must sync -f "$STATE" "$PIN"
  [ "$(loader)" = systemd-boot ] || { on_boot_partitions arm_grub; return; }
  on_boot_partitions verify_entries
  must bootctl set-oneshot "proxmox-$new.conf"
  [ "$(loader_variable LoaderEntryOneShot)" = "proxmox-$new.conf" ] || not_taken "$new for the next boot"
}

disarm() {
  [ -e "$TRIAL" ] || return 0
  if [ "$(loader)" = grub ]; then
    on_boot_partitions clear_grub
  elif [ -n "$(loader_variable LoaderEntryOneShot)" ]; then
    must bootctl set-oneshot ''
  fi
  # The administrator's pin is set again, because an earlier attempt may not have updated the boot loader.
  in_trial || owners_pin=$(first_line "$PIN")
  set_pin "$owners_pin"
  must rm -f "$TRIAL" "$TRIAL.pinned"
  must sync -f "$STATE" /etc/kernel /boot
}

# Boots the kernel $1 once, and the kernel $2 after that.
try_kernel() {
  new=$1 old=$2
  take_turn
  packages_busy && refuse 'apt or dpkg is running'
  why=$(why_no_one_shot)
  [ -z "$why" ] || refuse "$why"
  for file in "vmlinuz-$new" "initrd.img-$new" "vmlinuz-$old" "initrd.img-$old"; do
    [ -s "/boot/$file" ] || refuse "/boot/$file is missing"
  done
  # If this fails, the fallback of an earlier trial is kept, because the newest kernel may be one that hung.
  if in_trial; then undo=true; else undo=disarm owners_pin=$(first_line "$PIN") chosen=$(owners_choice); fi
  must mkdir -p "$STATE"
  echo "$old:$owners_pin:$chosen" >"$TRIAL.new" || refuse "cannot write to $STATE"
  must mv "$TRIAL.new" "$TRIAL"
  must rm -f "$TRIAL.pinned"
  must sync "$TRIAL" "$STATE"
  (arm) && return
  ("$undo") >/dev/null
  exit 3
}

end_trial() {
  take_turn
  disarm
}

# Reboots the host if its boot ID is still $1.
reboot_from() {
  [ "$(cat /proc/sys/kernel/random/boot_id)" = "$1" ] || return 0
  # The host may be powering off because of a UPS, and that must not turn into a reboot.
  [ "$(systemctl is-system-running)" != stopping ] || return 0
  take_turn
  packages_busy && refuse 'apt or dpkg is running'
  # Power is cut if the shutdown hangs, so data is synced first. A plain `sync` would hang on a dead NFS mount.
  must sync -f / /boot /var
  # `reboot` is avoided because molly-guard replaces it. These variables keep newer systemd from bypassing the boot
  # loader.
  export SYSTEMCTL_SKIP_AUTO_KEXEC=1 SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT=1
  must systemctl --no-block reboot
}
