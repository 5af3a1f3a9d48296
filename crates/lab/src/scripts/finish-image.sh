# Runs once inside the new root: turns a minimal Debian into a host of the lab.
set -eu

# A container has no terminals, no seats and no hardware of its own, and nothing here runs at night.
systemctl mask \
    systemd-udevd.service systemd-udev-trigger.service \
    systemd-udevd-control.socket systemd-udevd-kernel.socket \
    systemd-logind.service systemd-pstore.service getty.target console-getty.service \
    apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer \
    e2scrub_reap.service fstrim.timer

# Generators make units of what a machine has and a container has not: disks, consoles, scripts of System V. They would
# run again at every `systemctl daemon-reload`, and cost more than etcd does.
rm -f /usr/lib/systemd/system-generators/*

# Every host makes a key of its own at its first boot, as a reinstalled machine does. An RSA key would take
# longer than all the rest of the boot, where many hosts share a processor.
rm -f /etc/ssh/ssh_host_*
cat >/etc/systemd/system/host-keys.service <<'UNIT'
[Unit]
Description=SSH host keys of this machine, made at its first boot
Before=ssh.service
ConditionPathExists=!/etc/ssh/ssh_host_ed25519_key

[Service]
Type=oneshot
ExecStart=/usr/bin/ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key

[Install]
WantedBy=multi-user.target
UNIT
systemctl enable host-keys.service

# A lab is used by many connections at once; the default drops unauthenticated ones beyond ten.
printf '%s\n' 'MaxStartups 200' 'UseDNS no' 'HostKey /etc/ssh/ssh_host_ed25519_key' >/etc/ssh/sshd_config.d/lab.conf

useradd --create-home --shell /bin/bash rrecover
printf 'rrecover ALL=(ALL) NOPASSWD: ALL\n' >/etc/sudoers.d/rrecover
chmod 0440 /etc/sudoers.d/rrecover

rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb /var/log/*.log
: >/etc/machine-id
