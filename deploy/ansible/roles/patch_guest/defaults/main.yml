---
# Reboot a guest when that is due. Otherwise the summary names it.
auto_reboot: false
reboot_timeout_seconds: 600

# `dist-upgrade` also installs updates that need other packages to be removed.
upgrade_mode: upgrade
# Remove packages that nothing needs any more, such as old kernels.
autoremove: false

# A shell command, run in the guest as root, that succeeds while its service works.
service_check: ""
service_check_timeout_seconds: 120

# The absolute path of a file of your own tasks, run after the upgrade.
after_upgrade_tasks: ""

# For guests that cannot have snapshots.
backup_max_age_hours: 26

min_free_mib: 300
download_timeout_seconds: 900
upgrade_timeout_seconds: 3600

# An upgrade may restart the network. Ten attempts take about three minutes.
reconnect_attempts: 10
