# The systems that the checks derive from the Debian base system. The build context is empty.

# This stage stands in for the official Swift image. The build mounts the installed toolchain at /toolchain.
FROM debian:bookworm-slim AS swift
RUN apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends \
    binutils libc6-dev libcurl4 libedit2 libncurses6 libsqlite3-0 libstdc++-12-dev libxml2
ENV PATH=/toolchain/bin:/usr/sbin:/usr/bin

# This stage is the disk of the virtual machine. Docker starts only when a check asks for it.
FROM debian:bookworm-slim AS machine
RUN apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends \
    apparmor dbus docker.io libssl3 linux-image-cloud-amd64 procps systemd tiny-initramfs \
    && systemctl disable containerd.service docker.service docker.socket \
    && apt-get clean
# The machine has no network. This local repository lets apt install tzdata there, if a package depends on it.
WORKDIR /srv/packages
RUN apt-get -qq download tzdata \
    && { dpkg-deb --field *.deb; stat --printf 'Filename: ./%n\nSize: %s\n' *.deb; \
         echo "SHA256: $(sha256sum *.deb | cut -d' ' -f1)"; } > Packages \
    && echo 'deb [trusted=yes] file:/srv/packages ./' > /etc/apt/sources.list \
    && apt-get -qq update
