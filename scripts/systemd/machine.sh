#!/usr/bin/env bash
# machine.sh DIR: boots systemd over this machine's files, for a test. It runs as the
# first process of new namespaces, as root; nothing that happens in it is seen outside,
# and it ends with that process. DIR/units is what is laid over /, DIR/root is where the
# machine's files are. What it changes in them is in DIR/up, from one boot to the next.
set -euo pipefail
dir=$1
root=$dir/root
mkdir -p "$root"
mount --make-rprivate /
mount --rbind / "$root"
for at in run tmp; do mount -t tmpfs tmpfs "$root/$at"; done
for at in etc var usr srv home; do
	[ -d "/$at" ] || continue
	mkdir -p "$dir/up/$at" "$dir/up/$at.work"
	mount -t overlay overlay -o "lowerdir=/$at,upperdir=$dir/up/$at,workdir=$dir/up/$at.work" "$root/$at"
done
umount -l "$root/sys"
mount -t sysfs sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t proc proc "$root/proc"
cat /proc/sys/kernel/random/uuid >"$root/run/boot_id"
mount --bind "$root/run/boot_id" "$root/proc/sys/kernel/random/boot_id"
[ -e "$root/etc/booted" ] || cp -a "$dir/units/." "$root/"
touch "$root/etc/booted"
export container=hb-test
exec chroot "$root" /lib/systemd/systemd --system --unit=hb-test.target --log-target=console --show-status=no
