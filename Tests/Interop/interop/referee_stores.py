"""Key stores and trust stores of the kinds that companies have."""

import itertools
import os
import pathlib
import re
import ssl
import textwrap
import typing

from .harness import expect_equal, temporary_folder
from .keys import run
from .referee_cases import AS_MEANT, BLAME, NAMESAKES, UNMARKED, Case
from .referee_certificates import ALGORITHMS, BYSTANDERS, FLAWED, Company

VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)
CLIENTS = ["alone", "of-root", "foreign", "customer", "no-subject", None, *FLAWED]
#: A server logs ten refusals a second, and no more.
CLIENTS_PER_STORE = 6

#: How Java writes a store: its type, and properties `keystore.pkcs12.…`.
JAVA = {
    "JKS": ("JKS", {}),
    "PKCS12": ("PKCS12", {}),
    "PKCS12 of Java 8": ("PKCS12", {"keyProtectionAlgorithm": "PBEWithSHA1AndDESede", "macAlgorithm": "HmacPBESHA1",
                                    "certProtectionAlgorithm": "PBEWithSHA1AndRC2_40"}),
    "PKCS12 without MAC": ("PKCS12", {"macAlgorithm": "NONE"}),
    "PKCS12 with open certificates": ("PKCS12", {"macAlgorithm": "NONE", "certProtectionAlgorithm": "NONE"}),
}
#: Java's own 10,000 rounds only take longer.
ROUNDS = {f"{part}IterationCount": 1000 for part in ("keyPbe", "certPbe", "mac")}
FORMATS = ["PEM", "JKS", "PKCS12", "PKCS12 of Java 8"]
#: Options of `openssl pkcs12 -export`.
EXPORTS = ["", "-legacy", "-nomac", "-nomac -certpbe AES-256-CBC", "-certpbe NONE", "-keypbe NONE -certpbe NONE",
           "-keypbe NONE -certpbe NONE -nomac", "-legacy -descert -macalg sha1", "-macalg sha512 -noiter -name server"]
#: Commands of `openssl` that write a key.
KEY_FORMS = ["pkcs8 -topk8 -v2 aes-256-cbc", "pkcs8 -topk8 -v1 PBE-SHA1-3DES",
             "pkcs8 -topk8 -v1 PBE-MD5-DES -provider legacy -provider default",
             "pkcs8 -topk8 -v1 PBE-SHA1-RC4-128 -provider legacy -provider default",
             "pkey -traditional", "pkey -traditional -aes256"]
#: What editors, scripts and templates do to the blocks of a PEM file.
LAYOUTS = {
    "joined without newline": lambda blocks: "".join(block.strip() for block in blocks),
    "first block joined without newline": lambda blocks: blocks[0].strip() + "".join(blocks[1:]),
    "CRLF": lambda blocks: "".join(blocks).replace("\n", "\r\n"),
    "indented": lambda blocks: textwrap.indent("".join(blocks), "    "),
    "blanks at the ends of lines": lambda blocks: "".join(blocks).replace("\n", " \n"),
    "bag attributes": lambda blocks: "".join(f"Bag Attributes\n    localKeyID: 01 00\nsubject=CN = x\n{one}" for one in blocks),
    "byte order mark": lambda blocks: "\ufeff" + "".join(blocks),
    "long lines": lambda blocks: re.sub(r"(?<!-)\n(?!-)", "", "".join(blocks)),
    "first block last": lambda blocks: "\n".join(blocks[1:] + blocks[:1]),
}
GCM = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
SCSV = "TLS_EMPTY_RENEGOTIATION_INFO_SCSV"
#: Lists of cipher suites for a key, with the words for what OpenSSL cannot do.
SUITES = [
    ("rsa", f"TLS_AES_256_GCM_SHA384,{GCM},{SCSV}", ""),
    ("ec", f"{SCSV},{GCM}", ""),
    ("rsa", f"{GCM},{SCSV}", ""),
    ("ec", GCM, ""),
    ("ec", "TLS_AES_128_GCM_SHA256,TLS_CHACHA20_POLY1305_SHA256", ""),
    ("ec", f"TLS_AES_128_GCM_SHA256,TLS_ECDH_ECDSA_WITH_AES_128_GCM_SHA256,{GCM}", ""),
    ("rsa", f"TLS_AES_128_GCM_SHA256,SSL_RSA_WITH_3DES_EDE_CBC_SHA,{GCM}", ""),
    ("rsa", "TLS_AES_128_GCM_SHA256,TLS_DHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"),
    ("rsa", "TLS_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA,TLS_RSA_WITH_AES_128_CBC_SHA", ""),
    ("ec", "TLS_ECDH_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDH_ECDSA_WITH_AES_128_GCM_SHA256|ciphersuites"),
]


class Store(typing.NamedTuple):
    text: str
    path: str
    password: str | None
    #: The certificates that it is meant to trust.
    trusted: list


class Maker:
    def __init__(self, referee, chance):
        self.referee, self.chance, self.company = referee, chance, Company(chance)
        self.folder, self.numbers = temporary_folder(), itertools.count()

    def file(self, extension, text=""):
        path = pathlib.Path(self.folder, f"{next(self.numbers)}.{extension}")
        path.touch(0o600)
        path.write_bytes(text.encode())
        return str(path)

    def password(self):
        return "".join(self.chance.choices("abcXYZ019!#$%=:", k=self.chance.randint(6, 20)))

    def server(self, kind="server"):
        return f"{kind}-{self.chance.choice(list(ALGORITHMS))}"

    def store(self, form, owners=(), trusted=(), key_password=None):
        """A store with the keys and whole chains of `owners`, and with trusted entries."""
        if form == "PEM":
            return self.pem(owners, trusted)
        company, (kind, properties), password = self.company, JAVA[form], self.password()
        entries = [",".join(map(company.path, [company.keys[owner], *company.chain(owner)])) for owner in owners]
        entries += map(company.path, trusted)
        path = self.file("jks" if kind == "JKS" else "p12")
        self.referee.set({f"keystore.pkcs12.{key}": value for key, value in {**ROUNDS, **properties}.items()})
        expect_equal(self.referee.ask("write", kind, path, password, key_password or password, *entries), "ok", form)
        return Store(f"{form} {listed(owners, trusted)}", path, password, [*owners, *trusted])

    def pem(self, owners=(), trusted=(), layout=None, key_form=None):
        company, password = self.company, self.password() if key_form and key_form != "pkey -traditional" else None
        names = [name for owner in owners for name in company.chain(owner)] + list(trusted)
        keys = [company.text(company.keys[owner]) for owner in owners]
        if key_form:
            keys = [run("openssl", *key_form.split(), "-passout", f"pass:{password}", given=key) for key in keys]
        text = LAYOUTS.get(layout, "".join)(keys + [company.text(name) for name in names])
        return Store(" ".join(filter(None, ["PEM", layout, key_form, listed(owners, trusted)])), self.file("pem", text),
                     password, names)

    def exported(self, options, owners=(), others=(), password=None):
        """A PKCS12 file by `openssl`, which marks nothing as trusted."""
        path, password = self.file("p12"), self.password() if password is None else password
        run("openssl", "pkcs12", "-export", *options.split(), *([] if owners else ["-nokeys"]), "-in",
            self.pem(owners, others).path, "-passout", f"pass:{password}", "-out", path)
        return Store(f"openssl pkcs12 {options} {listed(owners, others)}", path, password, list(owners or others))

    def case(self, kind, keys=None, trust=None, clients=(), settings=None, **more):
        """Where a store is not given, it is a plain one."""
        keys, trust = keys or self.pem([self.server()]), trust or self.pem(trusted=["root"])
        settings = dict(settings or {})
        for key, store in (("keyStore", keys), ("trustStore", trust)):
            settings[f"ssl.{key}.location"] = store.path
            if store.password:
                settings[f"ssl.{key}.password"] = store.password
        names = list(dict.fromkeys(["good", *clients, *self.chance.sample(CLIENTS, len(CLIENTS))]))[:CLIENTS_PER_STORE]
        versions = [self.chance.choice(VERSIONS) for _ in names]
        if "ssl.ciphersuites" in settings:
            names, versions = ["good", "foreign"] * 2, sorted(VERSIONS * 2)
        visitors = [self.company.visitor(name, trust.trusted, version) for name, version in zip(names, versions)]
        described = keys.text if keys is trust else f"{keys.text}; trust store {trust.text}"
        return Case(f"{kind}: {described}", visitors, settings, **more)


def listed(owners, trusted):
    names = [f"key of {owner}" for owner in owners] + [name for name in trusted if name not in BYSTANDERS]
    count = sum(name in BYSTANDERS for name in trusted)
    return f"[{', '.join(names + [f'{count} more'] * bool(count))}]"


def trusted_entries(make):
    for form in FORMATS:
        for trusted, clients in ((["root"], ["alone", "for-any-use"]), (["issuing"], ["alone", "of-root", "of-a-client"]),
                                 (["good", "expired", "for-servers"], ["expired", "for-servers", "of-a-client", "alone"]),
                                 (["expired-root", "issuing", "root"], ["of-expired-root", "no-subject"])):
            yield make.case("trusted entries", make.store(form, [make.server()]), make.store(form, trusted=trusted), clients)


def odd_clients(make):
    for start in range(0, len(CLIENTS), CLIENTS_PER_STORE - 1):
        yield make.case("every client", clients=CLIENTS[start:start + CLIENTS_PER_STORE - 1])


def shared_files(make):
    for form in ["PEM", *JAVA]:
        for trusted in (["root"], []):
            owner = make.server("bought")
            store = make.store(form, [owner], trusted)
            yield make.case("one file for both", store, store, ["customer", owner],
                            is_confirmed=form == "PKCS12" and bool(trusted))
    for options in EXPORTS[:3]:
        owner = make.server("bought")
        store = make.exported(options, [owner], ["root"])
        yield make.case("one file for both", store, store, ["customer", owner])


def crowded_stores(make):
    for form in JAVA:
        trusted = make.chance.sample(BYSTANDERS, make.chance.randint(11, len(BYSTANDERS))) + ["root"]
        store = make.store(form, [make.server()], trusted)
        yield make.case("many trusted entries", store, make.chance.choice([store, None]))
    yield make.case("many certificates", make.exported("", [make.server()], BYSTANDERS))
    yield make.case("many certificates", trust=make.pem(trusted=[*BYSTANDERS, "root"]))


def several_keys(make):
    for form, other, step in itertools.product(("JKS", "PKCS12"), ("expired", "before-renewal", "dialling"), (1, -1)):
        algorithm = make.chance.choice(list(ALGORITHMS))
        yield make.case("several keys", make.store(form, [f"{other}-{algorithm}", f"server-{algorithm}"][::step]))


def namesakes(make):
    for form, family, step in itertools.product(FORMATS[:3], ("twin", "bare-twin"), (1, -1)):
        yield make.case("authorities of one name", trust=make.store(form, trusted=[f"{family}1", f"{family}2"][::step]),
                        clients=[f"of-{family}1", f"of-{family}2"], intended=NAMESAKES if form == "PEM" else "",
                        is_confirmed=(form, family, step) == ("PEM", "twin", 1))
    for family in ("twin", "bare-twin"):
        yield make.case("one of two authorities of one name", clients=[f"of-{family}1", f"of-{family}2"],
                        trust=make.store(make.chance.choice(FORMATS), trusted=[f"{family}1"]))


def layouts(make):
    for layout in LAYOUTS:
        intended = AS_MEANT if "joined" in layout else ""
        yield make.case("layout", make.pem([make.server()], layout=layout), intended=intended)
        yield make.case("layout", trust=make.pem(trusted=["public-root", "root"], layout=layout), clients=["customer"],
                        intended=intended)


def encryptions(make):
    for key_form in KEY_FORMS:
        yield make.case("form of the key", make.pem([make.server()], key_form=key_form))
    for options in EXPORTS:
        yield make.case("exported", make.exported(options, [make.server()]))
    for options in EXPORTS[:3]:
        yield make.case("empty password", make.exported(options, [make.server()], password=""))
        yield make.case("nothing marked", trust=make.exported(options, others=["root"]), intended=UNMARKED,
                        is_confirmed=not options)


def passwords(make):
    wrong = {"cause": BLAME, "is_password_wrong": True}
    stores = [make.store(form, [make.server()]) for form in JAVA]
    stores += [make.exported("-nomac", [make.server()]), make.pem([make.server()], key_form=KEY_FORMS[0])]
    for store in stores:
        given = make.chance.choice([None, store.password[:-1], store.password + "x"])
        yield make.case("wrong password", store._replace(password=given), **wrong)
    for form, given in itertools.product(("JKS", "PKCS12"), (None, "changeit")):
        yield make.case(f"password {given}", trust=make.store(form, trusted=["root"])._replace(password=given), **wrong)
    for form in FORMATS[1:]:
        store = make.store(form, [make.server()], ["root"], key_password=make.password())
        yield make.case("key with another password", store, cause="key.* (another|other|different) password")
        yield make.case("unused key with another password", trust=store)
    yield make.case("needless password", make.pem([make.server()])._replace(password="changeit"))


def mistakes(make):
    for form, extension in (("JKS", "p12"), ("PKCS12", "jks")):
        store, path = make.store(form, [make.server()], ["root"]), make.file(extension)
        os.replace(store.path, path)
        store = store._replace(path=path)
        yield make.case(f"named .{extension}", store, store)
    for form in FORMATS[:3]:
        yield make.case("no key", make.store(form, trusted=["root"]), cause="no private key")


def cipher_lists(make):
    for algorithm, suites, cause in SUITES:
        yield make.case(suites, make.pem([f"server-{algorithm}"]), settings={"ssl.ciphersuites": suites}, cause=cause)


KINDS = [odd_clients, trusted_entries, shared_files, crowded_stores, several_keys, namesakes, layouts, encryptions, passwords,
         mistakes, cipher_lists]


def cases(referee, chance):
    make = Maker(referee, chance)
    return [case for kind in KINDS for case in kind(make)]
