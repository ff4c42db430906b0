"""Unpacks packages of Debian's unstable suite into folders of their own, and runs commands inside such a folder.

Nothing is installed on the machine, and its package sources and lists stay as they are. apt verifies the suite's
signature against Debian's keyring, and each package against the signed index.
"""
import hashlib
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

SUITE = "sid"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "conclave")


def mirror() -> str:
    """The address of the Debian archive that this machine uses."""
    addresses = subprocess.run(["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"],
                               stdout=subprocess.PIPE, text=True, check=True).stdout.split()
    for address in addresses:
        if address.endswith("/debian/"):
            return address
    raise SystemExit("debian-swift: none of this machine's package sources is a Debian archive")


def download(architecture: str, packages: list[str], folder: Path) -> list[Path]:
    """Downloads the packages and all their dependencies into `folder`."""
    for name in ("lists/partial", "archives/partial", "empty"):
        (folder / name).mkdir(parents=True)
    (folder / "status").touch()
    (folder / "sources.list").write_text(f"deb [signed-by={KEYRING}] {mirror()} {SUITE} main\n", encoding="utf-8")
    options = {
        "Dir::Etc::SourceList": folder / "sources.list", "Dir::Etc::SourceParts": folder / "empty",
        "Dir::State": folder, "Dir::State::status": folder / "status", "Dir::Cache": folder,
        "APT::Architecture": architecture, "APT::Architectures": architecture, "APT::Sandbox::User": "root",
    }
    # The machine's hooks would clean its own package cache after an update.
    (folder / "apt.conf").write_text("#clear APT::Update;\n", encoding="utf-8")
    apt = ["apt-get", "-qq", "-c", str(folder / "apt.conf"), *(f"-o{name}={value}" for name, value in options.items())]
    subprocess.run([*apt, "update", "--error-on=any"], check=True)
    subprocess.run([*apt, "install", "--download-only", "--no-install-recommends", *packages], check=True)
    return sorted(folder.glob("archives/*.deb"))


def unpacked(architecture: str, packages: list[str]) -> Path:
    """A root folder that contains the packages. It is made once and then kept in the cache."""
    root = CACHE / f"debian-{architecture}-{hashlib.sha256(' '.join(packages).encode()).hexdigest()[:12]}"
    if root.exists():
        return root
    print(f"Unpacking Debian's packages for {architecture} into {root}", flush=True)
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as name:
        partial = Path(name, "root")
        for merged in ("bin", "sbin", "lib", "lib64"):
            (partial / "usr" / merged).mkdir(parents=True)
            (partial / merged).symlink_to(f"usr/{merged}")
        for package in download(architecture, packages, Path(name, "apt")):
            subprocess.run(["bash", "-o", "pipefail", "-c",
                            'dpkg-deb --fsys-tarfile "$0" | tar -x -C "$1" --keep-directory-symlink', package, partial],
                           check=True)
        # The packages' installation scripts, which are not run, would create these files.
        (partial / "etc" / "passwd").write_text("root:x:0:0::/root:/bin/bash\n", encoding="utf-8")
        (partial / "etc" / "hosts").write_text("127.0.0.1 localhost\n::1 localhost\n", encoding="utf-8")
        partial.rename(root)
    return root


def run_inside(root: Path, mounts: dict[str, Path], script: str) -> None:
    """Runs a bash script with `root` as its root folder, in which `mounts` makes folders of the machine visible.

    The script has namespaces of its own, so its only network is loopback, and no mount or process outlives it.
    """
    steps = [["mount", "--bind", root, root], ["mount", "-t", "proc", "proc", root / "proc"],
             ["mount", "-t", "tmpfs", "tmpfs", root / "tmp"]]
    for inner, outer in {"dev": Path("/dev"), **mounts}.items():
        (root / inner).mkdir(exist_ok=True)
        steps.append(["mount", "--rbind", outer, root / inner])
    steps.append(["chroot", root, "/usr/bin/env", "-i", "HOME=/root", "LANG=C.UTF-8",
                  "PATH=/usr/libexec/swift/bin:/usr/bin:/usr/sbin", "bash", "-ec", f"ip link set lo up\n{script}"])
    outside = "\n".join(shlex.join(map(str, step)) for step in steps)
    # The final `exit` keeps bash alive as process 1, where it reaps the orphans that tests leave on purpose.
    subprocess.run(["unshare", "--mount", "--net", "--pid", "--kill-child", "bash", "-ec", f"{outside}\nexit"], check=True)
