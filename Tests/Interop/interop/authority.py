"""Certificate authorities that sign and revoke whatever they are told to."""

import itertools
import os
import re
import time

from .harness import temporary_folder
from .keys import run

DAY = 86_400
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
AS_AUTHORITY = ("basicConstraints=critical,CA:true", "keyUsage=critical,keyCertSign,cRLSign")
CONFIGURATION = """[ca]
default_ca=own
[own]
database=index
new_certs_dir=.
rand_serial=yes
unique_subject=no
default_md=sha256
policy=names
crl_extensions=lists
[names]
commonName=supplied
[lists]
authorityKeyIdentifier=keyid
"""


def read(path):
    with open(path, errors="replace") as file:
        return file.read()


def replace(path, text):
    """Nobody sees half of the file, and only its owner reads it. Returns the path."""
    with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
        file.write(text)
    os.replace(path + ".new", path)
    return path


def blocks(text, kind):
    """The PEM blocks whose names end in `kind`."""
    return re.findall(rf"-----BEGIN [A-Z ]*{kind}-----.*?-----END [A-Z ]*-----\n", text, re.DOTALL)


def stamp(seconds):
    return time.strftime("%y%m%d%H%M%SZ", time.gmtime(seconds))


class Authority:
    """A CA run by `openssl ca`. An identity is a file with a key, its certificate and the CAs below the root."""

    def __init__(self, identity, is_root=True):
        self.identity, self.folder, self.numbers = identity, temporary_folder(), itertools.count()
        self.certificate = blocks(read(identity), "CERTIFICATE")[0]
        self.chain = "" if is_root else self.certificate
        replace(self.path("index"), "")
        replace(self.path("ca.cnf"), CONFIGURATION)

    @classmethod
    def root(cls, name):
        text = run("openssl", "req", "-x509", *NEW_KEY, "-keyout", "-", "-subj", f"/CN={name}", "-days", "90")
        return cls(replace(os.path.join(temporary_folder(), "root.pem"), text))

    def issuing(self, name):
        return Authority(self._sign(name, AS_AUTHORITY, 60), is_root=False)

    def issue(self, name, hosts, uses="serverAuth,clientAuth", days=30):
        """An identity for these addresses. With negative `days` it has expired."""
        names = ",".join(f"IP:{host}" for host in hosts)
        return self._sign(name, (f"subjectAltName={names}", f"extendedKeyUsage={uses}"), days)

    def revoke(self, identity):
        self._ca("-revoke", identity)

    def revocation_list(self, end=None):
        """`end`: in seconds since 1970."""
        now = time.time()
        return self._ca("-gencrl", "-crl_lastupdate", stamp(now - DAY), "-crl_nextupdate", stamp(end or now + 30 * DAY))

    def path(self, name):
        return os.path.join(self.folder, name)

    def _ca(self, *words):
        return run("openssl", "ca", "-batch", "-config", "ca.cnf", "-cert", self.identity, "-keyfile", self.identity, *words,
                   cwd=self.folder)

    def _sign(self, name, extensions, days):
        key = run("openssl", "req", "-new", *NEW_KEY, "-keyout", "-", "-subj", f"/CN={name}", "-out", self.path("request"))
        now = time.time()
        certificate = self._ca("-in", "request", "-notext", "-extfile", replace(self.path("extensions"), "\n".join(extensions)),
                               "-startdate", stamp(now - 2 * DAY), "-enddate", stamp(now + days * DAY))
        return replace(self.path(f"{next(self.numbers)}.pem"), key + certificate + self.chain)
