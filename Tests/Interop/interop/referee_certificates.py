"""The authorities, servers and clients of an imagined company, made by `openssl`, and those clients' visits."""

import contextlib
import functools
import os
import pathlib
import ssl

from .harness import temporary_folder
from .jute import WHO_AM_I, Closed, Connection
from .keys import PATIENCE, run
from .referee_cases import Answer, Visitor

ALGORITHMS = {"rsa": ["RSA", "-pkeyopt", "rsa_keygen_bits:2048"], "ec": ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]}
AUTHORITY = ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign,cRLSign"]
IDENTIFIERS = ["subjectKeyIdentifier=hash", "authorityKeyIdentifier=keyid"]
NO_IDENTIFIERS = ["subjectKeyIdentifier=none", "authorityKeyIdentifier=none"]
HOST = "subjectAltName=DNS:localhost"
#: Authorities that sign nothing and only fill a store.
BYSTANDERS = [f"bystander{number}" for number in range(14)]

#: Clients that are not good whoever trusts them, or not by today's rules, with the words for that.
FLAWED = {
    "expired": "expired", "of-expired-root": "expired", "for-servers": "extended key usage", "for-any-use": "extended key usage",
    "not-for-signing": "key usage", "for-key-agreement": "key usage", "sha1": "SHA-?1|digest.* too weak", "of-a-client": "CA",
}


class Company:
    def __init__(self, chance):
        self.folder, self.chance = temporary_folder(), chance
        self.issuers, self.keys, self.names, self.contexts = {}, {}, {}, {}
        for name, issuer in (("root", None), ("issuing", "root"), ("public-root", None), ("public", "public-root"),
                             ("foreign-root", None)):
            self.make(name, issuer, AUTHORITY, key=self.key(name, chance.choice(list(ALGORITHMS))))
        self.make("expired-root", None, AUTHORITY, key=self.key("expired-root"), days=-1)
        for name in BYSTANDERS:
            self.make(name, None, AUTHORITY, key=self.key("bystander"))
        for family, identifiers in (("twin", IDENTIFIERS), ("bare-twin", NO_IDENTIFIERS)):
            for name in (f"{family}1", f"{family}2"):
                self.make(name, None, AUTHORITY, key=self.key(name), subject=f"/CN={family}", identifiers=identifiers)
                self.make(f"of-{name}", name, identifiers=identifiers)
        for algorithm in ALGORITHMS:
            key, other = self.key(f"server-{algorithm}", algorithm), self.key(f"other-{algorithm}", algorithm)
            both = [HOST, "extendedKeyUsage=serverAuth,clientAuth"]
            self.make(f"server-{algorithm}", "issuing", both, key=key)
            self.make(f"bought-{algorithm}", "public", both, key=key)
            self.make(f"before-renewal-{algorithm}", "issuing", both, key=key, days=-1)
            self.make(f"expired-{algorithm}", "issuing", both, key=other, days=-1)
            self.make(f"dialling-{algorithm}", "issuing", ["extendedKeyUsage=clientAuth"], key=other)
        self.make_clients()

    def make_clients(self):
        for name, issuer in (("good", "issuing"), ("alone", "issuing"), ("of-root", "root"), ("foreign", "foreign-root"),
                             ("customer", "public"), ("of-expired-root", "expired-root")):
            self.make(name, issuer, self.chance.choice([[], ["extendedKeyUsage=clientAuth", "keyUsage=digitalSignature"]]))
        self.make("expired", "issuing", days=-1)
        self.make("for-servers", "issuing", ["extendedKeyUsage=serverAuth"])
        self.make("for-any-use", "issuing", ["extendedKeyUsage=anyExtendedKeyUsage"])
        self.make("not-for-signing", "issuing", ["keyUsage=critical,keyEncipherment"], key=self.key("client-rsa", "rsa"))
        self.make("for-key-agreement", "issuing", ["keyUsage=critical,keyAgreement"], key=self.key("client-ec"))
        self.make("no-subject", "issuing", ["subjectAltName=critical,URI:spiffe://example.org/shop"], subject="/")
        self.make("sha1", "issuing", digest="-sha1")
        self.make("of-a-client", "good")

    def path(self, name):
        return os.path.join(self.folder, name + ".pem")

    def text(self, name):
        return pathlib.Path(self.path(name)).read_text()

    def key(self, name, algorithm="ec"):
        name += "-key"
        if not os.path.exists(self.path(name)):
            run("openssl", "genpkey", "-algorithm", *ALGORITHMS[algorithm], "-out", self.path(name))
        return name

    def make(self, name, issuer, extensions=(), key=None, subject=None, identifiers=IDENTIFIERS, days=30, digest="-sha256"):
        algorithm = self.chance.choice(list(ALGORITHMS))
        key = key or self.key(f"client-{algorithm}", algorithm)
        self.issuers[name], self.keys[name] = issuer, key
        file = pathlib.Path(self.folder, "extensions")
        file.write_text("\n".join([*(extensions or ["basicConstraints=CA:FALSE"]), *identifiers]))
        signer = ["-key", self.path(key)]
        if issuer:
            signer = ["-force_pubkey", self.public(key), "-CA", self.path(issuer), "-CAkey", self.path(self.keys[issuer])]
        run("openssl", "x509", "-new", "-subj", subject or f"/CN={name}", *signer, "-days", str(days), digest,
            "-set_serial", str(len(self.issuers)), "-extfile", str(file), "-out", self.path(name))
        self.names[self.text(name)] = name

    def public(self, key):
        path = self.path(key + "-public")
        if not os.path.exists(path):
            run("openssl", "pkey", "-in", self.path(key), "-pubout", "-out", path)
        return path

    def chain(self, name):
        """From a certificate up to its root."""
        return [name, *self.chain(self.issuers[name])] if name else []

    def sent(self, name):
        """A client sends its chain without the root; "alone" sends only its own certificate."""
        return [name] if name == "alone" else self.chain(name)[:-1]

    def context(self, name, version):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.minimum_version = context.maximum_version = version
        # It is for the server to refuse what is weak.
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        if name:
            file = pathlib.Path(self.path(name + "-sent"))
            file.write_text("".join(map(self.text, self.sent(name))))
            context.load_cert_chain(file, self.path(self.keys[name]))
        return context

    def visitor(self, name, trusted, version):
        """The client of that name, or one without a certificate, at a server that is meant to trust those certificates."""
        if (name, version) not in self.contexts:
            self.contexts[name, version] = self.context(name, version)
        reached = self.chain(name)[:len(self.sent(name)) + 1]
        return Visitor(f"{name or 'no certificate'} ({version.name})",
                       functools.partial(self.visit, self.contexts[name, version]),
                       is_named=name not in FLAWED and any(one in trusted for one in reached),
                       cause=rf"\(CN={name}\).*(?:{FLAWED[name]})" if name in FLAWED else "")

    def visit(self, context, port):
        connection, identities, chain = Connection(port, PATIENCE), None, None
        with contextlib.suppress(ssl.SSLError, ConnectionError, Closed):
            connection.socket = context.wrap_socket(connection.socket)
            # Python has this in public only from 3.13 on.
            chain = [self.names[one.public_bytes()] for one in connection.socket._sslobj.get_unverified_chain()]
            connection.connect()
            identities = identities_of(connection)
        connection.socket.close()
        return Answer(identities, chain)


def identities_of(connection):
    """What a client is beside its address; None if the server does not serve it."""
    error, found = connection.ask(WHO_AM_I)
    return None if error else sorted(one for one in found[0] if one[0] != "ip")
