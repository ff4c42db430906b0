# shellcheck shell=bash
# Runs a check in a virtual machine, where systemd and Docker can change cgroups and networks without touching the host.

# Boots Debian with the files in $PAYLOAD at /check, and runs one script of the folder `guest` there: run_in_machine NAME
run_in_machine() {
    local container root
    make_base machine conclave-machine
    container=$(buildah from --pull-never conclave-machine)
    root=$(buildah mount "$container")
    cp -R "$PAYLOAD" "$root/check"
    cp Tests/Deployment/guest/*.sh "$root/check"
    cp Tests/Deployment/guest/check@.service "$root/etc/systemd/system"
    echo machine > "$root/etc/hostname"
    echo '127.0.0.1 localhost machine' > "$root/etc/hosts"
    echo 'nameserver 127.0.0.1' > "$root/etc/resolv.conf"
    # systemd would take this file, which buildah leaves behind, as a sign that it runs in a container.
    rm -f "$root/run/.containerenv"
    cp "$root"/boot/vmlinuz-* "$SCRATCH/kernel"
    mke2fs -q -t ext4 -d "$root" "$SCRATCH/disk" 8G
    buildah rm "$container" >/dev/null

    # The processor is emulated, so that the check also runs on a host without KVM. The disk is an NVMe device, whose
    # driver is built into the kernel. The first serial port is the console, and the second has the script's output.
    # With `norandmaps`, programs load at the same address each time, so QEMU can reuse the code that it has translated.
    timeout --foreground 45m qemu-system-x86_64 -accel tcg -smp 2 -m 2G -nodefaults -nic none -display none -no-reboot \
        -drive "file=$SCRATCH/disk,format=raw,if=none,id=disk" -device nvme,drive=disk,serial=disk \
        -serial "file:$CACHE/console.log" -serial stdio -kernel "$SCRATCH/kernel" \
        -append "root=/dev/nvme0n1 rootwait rw console=ttyS0 panic=-1 no_timer_check mitigations=off norandmaps \
            init=/lib/systemd/systemd systemd.unit=check@$1.service" </dev/null | sed -u 's/\r$//' | tee "$SCRATCH/output"
    if ! grep -qx '[1-9][0-9]* passed, 0 failed' "$SCRATCH/output"; then
        echo "run: the check has failed; the machine's console output is in $CACHE/console.log" >&2
        exit 1
    fi
}
