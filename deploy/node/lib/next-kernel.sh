# shellcheck shell=sh
# Determines which kernel the next boot would run. This file must only define functions, because the watchdog also sends
# it to hosts that do not have the package.

# Prints the release as `uname -r` would, or nothing if no kernel is installed. $1 is the root directory, / by default.
next_kernel() (
  root=${1:-}
  # `proxmox-boot-tool kernel pin [--next-boot]` writes these files. Ignoring them would make a pinned node always
  # appear to need a reboot.
  for pin in next-boot-pin proxmox-boot-pin; do
    release=$(head -n 1 "$root/etc/kernel/$pin" 2>/dev/null) || continue
    if [ -f "$root/boot/vmlinuz-$release" ]; then
      echo "$release"
      return
    fi
  done
  # If proxmox-boot-tool manages the boot partitions, the machine does not boot from /boot/grub.
  if [ ! -s "$root/etc/kernel/proxmox-boot-uuids" ] && [ -r "$root/boot/grub/grub.cfg" ]; then
    release=$(grub_kernel "$root/boot/grub")
    if [ -f "$root/boot/vmlinuz-$release" ]; then
      echo "$release"
      return
    fi
  fi
  newest_kernel "$root/boot"
)

# Prints the newest kernel, preferring the running flavour. A Raspberry Pi has a kernel for each model, and a Proxmox
# node may still have a Debian kernel.
newest_kernel() (
  running=$(uname -r)
  for ending in "-${running##*-}" ''; do
    for file in "$1"/vmlinuz-[0-9]*"$ending"; do
      if [ -f "$file" ]; then echo "${file##*/vmlinuz-}"; fi
    done | sort -V | tail -n 1 | grep . && break
  done
  return 0
)

# Prints the kernel of the default entry in the output of grub-mkconfig. An entry is selected by number, title or ID,
# with `>` after a submenu. `grub-reboot` and `grub-set-default` write to grubenv. GRUB boots the first entry if none
# matches.
grub_kernel() {
  cat "$1/grubenv" "$1/grub.cfg" 2>/dev/null | awk -F "'" '
    function named(name, number) { return name == number "" || name == $2 || name == $(NF - 1) }
    /^next_entry=/ { once = substr($0, 12) }
    /^saved_entry=/ { saved = substr($0, 13) }
    /^[ \t]*set default=/ && !/next_entry/ {
      wanted = $0
      gsub(/^[^=]*=|"/, "", wanted)
      if (wanted ~ /saved_entry/) wanted = saved
      if (once != "") wanted = once
      if (split(wanted, path, ">") < 2) path[2] = "0"
    }
    /^(menuentry|submenu) / { outer = named(path[1], entries++); inner = 0; chosen = outer && /^menuentry/ }
    /^[ \t]+menuentry / { chosen = named(path[2], inner++) && outer }
    /^[ \t]*linux(efi|16)?[ \t]/ && match($0, /vmlinuz-[^ \t]+/) {
      release = substr($0, RSTART + 8, RLENGTH - 8)
      if (first == "") first = release
      if (chosen && found == "") found = release
    }
    END { print (found != "" ? found : first) }'
}
