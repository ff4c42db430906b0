# shellcheck shell=bash
# Builds container images with buildah, from a Debian base system instead of a registry.

# Runs buildah with its storage in the cache. Chroot isolation creates neither cgroups nor network devices.
buildah() {
    BUILDAH_ISOLATION=chroot command buildah --root "$CACHE/images" --runroot "$SCRATCH/buildah" \
        --storage-driver overlay "$@"
}

# Builds an image in Docker's format, because the OCI format has no health checks.
build() {
    buildah build --format docker --layers --force-rm --pull-never "$@"
}

# Creates the stand-in for debian:bookworm-slim, unless the cache has it.
make_debian_base() {
    local name=docker.io/library/debian:bookworm-slim root=$SCRATCH/debian container
    if buildah inspect --type image "$name" &>/dev/null; then return; fi
    # debootstrap mounts /proc in its folder. Its own namespace takes that mount away, however the program ends.
    unshare --mount --propagation private debootstrap --variant=minbase bookworm "$root"
    if grep -F " $root" /proc/self/mountinfo; then
        echo "run: something is still mounted in $root" >&2
        exit 1
    fi
    # Without time zones in the base, the checks notice if the image or the package does not bring them.
    chroot "$root" dpkg --purge tzdata
    # As in the official image, installing a package starts no service and does not wait for the disk.
    printf '#!/bin/sh\nexit 101\n' | install -m 755 /dev/stdin "$root/usr/sbin/policy-rc.d"
    echo force-unsafe-io > "$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
    tar --create --one-file-system --file "$root.tar" --directory "$root" \
        --exclude='./'{dev,usr/share/{doc,info,locale},var/cache/apt,var/lib/apt/lists}'/*' .
    container=$(buildah from scratch)
    buildah add --quiet "$container" "$root.tar" /
    buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
    buildah commit --quiet --format docker --rm "$container" "$name"
}

# Builds a stage of Bases.dockerfile: make_base STAGE NAME
make_base() {
    make_debian_base
    build --file Tests/Deployment/Bases.dockerfile --target "$1" --tag "$2" "$(mktemp -d)"
}
