"""Login files as people and templates write them, and logins by DIGEST-MD5 with the right password and near misses."""

import contextlib
import functools
import hashlib
import itertools
import os
import pathlib
import pwd
import re
import unicodedata

from .harness import temporary_folder
from .jute import SASL, Closed, Connection, Reader, buffer_
from .keys import DIGEST_MODULE, PATIENCE
from .referee_cases import AS_MEANT, Answer, Case, Visitor
from .referee_certificates import identities_of

#: Pieces of a password: as written between quotes, and as meant.
ESCAPES = [(r"\t", "\t"), (r"\n", "\n"), (r"\r", "\r"), (r"\a", "\a"), (r"\b", "\b"), (r"\f", "\f"), (r"\v", "\v"),
           (r"\101", "A"), (r"\7x", "\7x"), (r"\344", "ä"), (r"\477", "'7"), (r"\0x", "\0x"), (r"\8", "8"), ("\\\\", "\\"),
           (r"\\t", r"\t"), (r"\"", '"'), (r"\'", "'"), (r"\q", "q"), (r"\u0041", "u0041"), (r"\x41", "x41"), (r"\$", "$")]
LITERALS = [(one, one) for one in ("//", "/* x */", "#", ";", "};", "=", " ", "\t", "'", "$", "$HOME", "{}", "%", ",", ":", "ä",
                                   "ß€", "漢字", "e\u0301", "😀", "\u00a0")]
USERS = ["bob", "kafka", "shop-1", "svc.batch", "Team_A", "bøb", "josé", "漢"]

#: Files in which `bob` has the password SECRET, if anybody has one. OTHER is nobody's. MODULE begins an entry. The last
#: column has the words for why a server may not start.
FORMS = [
    ("line comments", '// Server\nServer { // a\nMODULE // b\n// user_eve="OTHER"\nuser_bob="SECRET"; // c\n}; // d', ""),
    ("block comments", '/* a\n*/Server/**/{ MODULE /* user_eve="OTHER"\n * "; */ user_bob /***/ = "SECRET"; };', ""),
    ("comment behind a word", 'Server { MODULE user_bob=SECRET// user_eve="OTHER"\n; };', ""),
    ("comment with one slash", 'Server { MODULE\n/ user_eve="OTHER"\nuser_bob="SECRET"; };', r"line \d"),
    ("comment with #", 'Server { MODULE\n# user_eve="OTHER"\nuser_bob="SECRET"; };', r"line \d"),
    ("comment without end", 'Server { MODULE user_bob="SECRET"; };\n/* Server { MODULE user_eve="OTHER"; };',
     r"line \d.*comment"),
    ("no quotes", "Server { MODULE user_bob=SECRET; };", ""),
    ("no quotes, with a slash", "Server { MODULE user_bob=SECRET/OTHER\n; };", r"line \d"),
    ("no quotes, with a number", 'Server { MODULE user_bob="SECRET" timeout=30; };', r"line \d"),
    ("single quotes", "Server { MODULE user_bob='SECRET'; };", r"line \d"),
    ("quotes of a word processor", "Server { MODULE user_bob=“SECRET”; };", r"line \d"),
    ("quotes everywhere", '"Server" { "org.apache.zookeeper.server.auth.DigestLoginModule" "required" "user_bob"="SECRET"; };',
     ""),
    ("quote without end", 'Server { MODULE user_bob="SECRET\n; };', r"line \d.*quote"),
    ("no blanks", 'Server{MODULE user_ann="x"user_bob="SECRET";};', ""),
    ("two entries", 'Server { MODULE user_ann="x"; MODULE user_bob="SECRET"; };', ""),
    ("a user in two entries", 'Server { MODULE user_bob="OTHER"; MODULE user_bob="SECRET"; };', ""),
    ("a user twice", 'Server { MODULE user_bob="OTHER" user_bob="SECRET"; };', ""),
    ("other flags", 'Server { CLASS Sufficient user_ann="x"; CLASS OPTIONAL user_bob="SECRET"; };', ""),
    ("unknown flag", 'Server { CLASS needed user_bob="SECRET"; };', r"line \d"),
    ("Kafka's module", 'Server { org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="SECRET"; };', ""),
    ("its own name", 'Server { MODULE username="eve" password="OTHER" user_bob="SECRET"; };', ""),
    ("capital letters", 'Server { MODULE USER_eve="OTHER" user_Bob="OTHER" user_bob="SECRET"; };', ""),
    ("other sections", ('Client { MODULE username="eve" password="OTHER"; };\nServer { MODULE user_bob="SECRET"; };\n'
                        'QuorumServer { MODULE user_eve="OTHER"; };\nKafkaServer { MODULE user_bob="OTHER"; };'), ""),
    ("the section twice", 'Server { MODULE user_eve="OTHER"; };\nServer { MODULE user_bob="SECRET"; };', r"line \d.*Server"),
    ("another section is empty", 'Client { };\nServer { MODULE user_bob="SECRET"; };', ""),
    ("an empty section first", 'Server { };\nServer { MODULE user_bob="SECRET"; };', r"line \d.*Server"),
    ("the section is empty", 'Server { };\nClient { MODULE user_eve="OTHER"; };', "Server|SASL|sasl"),
    ("no users", "Server { MODULE; };", "Server|SASL|sasl"),
    ("the section in small letters", 'server { MODULE user_eve="OTHER"; };', "Server|SASL|sasl"),
    ("empty file", "", "Server|SASL|sasl"),
    ("no ; behind the entry", 'Server { MODULE user_bob="SECRET" };', r"line \d.*;"),
    ("no ; behind the section", 'Server { MODULE user_bob="SECRET"; }', r"line \d.*;"),
    ("a ; behind each user", 'Server { MODULE user_bob="SECRET"; user_ann="x"; };', r"line \d"),
    ("commas", 'Server { MODULE user_ann="x", user_bob="SECRET"; };', r"line \d"),
    ("byte order mark", '\ufeffServer { MODULE user_bob="SECRET"; };', r"line 1|Server"),
    ("byte order mark before another section", '\ufeffClient { };\nServer { MODULE user_bob="SECRET"; };', r"line 1"),
    ("no-break space", 'Server { MODULE\n\u00a0user_ann="x" user_bob="SECRET"; };', r"line \d"),
    ("CRLF", 'Server {\r\n  MODULE // a\r\n  user_bob="SECRET";\r\n};\r\n', ""),
    ("CR", 'Server {\r  MODULE // user_eve="OTHER"\r  user_bob="SECRET";\r};\r', ""),
    ("unused variable", 'Client { MODULE password="${nowhere}"; };\nServer { MODULE user_bob="SECRET"; };', "variable"),
]


def encoded(text):
    """Names and passwords are hashed in Latin-1 if they fit. Source: RFC 2831, 2.1.2.1."""
    return text.encode("latin-1" if all(ord(one) < 256 for one in text) else "utf-8")


def response(challenge, user, password):
    def md5(*parts):
        return hashlib.md5(b":".join(parts))
    realm, nonce = (re.search(key + rb'="([^"]*)"', challenge).group(1) for key in (b"realm", b"nonce"))
    uri, own = b"zookeeper/zk-sasl-md5", b"referee"
    secret = md5(md5(encoded(user), realm, encoded(password)).digest(), nonce, own).hexdigest().encode()
    proof = md5(secret, nonce, b"00000001", own, b"auth", md5(b"AUTHENTICATE", uri).hexdigest().encode())
    return (b'charset=utf-8,username="%s",realm="%s",nonce="%s",nc=00000001,cnonce="%s",digest-uri="%s",response=%s,qop=auth'
            % (user.encode(), realm, nonce, own, uri, proof.hexdigest().encode()))


def visit(login, port):
    connection, identities = Connection(port, PATIENCE), None
    with contextlib.suppress(Closed):
        connection.connect()
        if login:
            reply = connection.call(SASL, buffer_(b""))
            challenge = not reply.error and Reader(reply.body).buffer()
            if challenge:
                connection.call(SASL, buffer_(response(challenge, *login)))
        identities = identities_of(connection)
    connection.socket.close()
    return Answer(identities)


class Maker:
    def __init__(self, chance):
        self.chance, self.folder, self.numbers = chance, temporary_folder(), itertools.count()

    def word(self):
        return self.chance.choice("ghkmpswz") + "".join(self.chance.choices("abcdXYZ0189", k=self.chance.randint(3, 8)))

    def case(self, name, text, named, misses=(), properties=None, encoding="utf-8", **more):
        """`named` and `misses` are pairs of user and password: those that the file means, and others."""
        path = pathlib.Path(self.folder, f"{next(self.numbers)}.conf")
        path.touch(0o600)
        path.write_bytes(text.replace("MODULE", DIGEST_MODULE).replace("CLASS", DIGEST_MODULE.split()[0]).encode(encoding))
        user, password = named[0]
        near = [(user, password[:-1]), (user, password + " "), (user, password.swapcase()), (user.upper(), password), (user, "")]
        others = [(unicodedata.normalize("NFD", user), password), (user, unicodedata.normalize("NFC", password))]
        logins = dict.fromkeys([*named, *misses, *others, *self.chance.sample(near, 2), None])
        visitors = [Visitor(ascii(login), functools.partial(visit, login), login in named) for login in logins]
        properties = {"java.security.auth.login.config": str(path), **(properties or {})}
        return Case(name, visitors, properties=properties, shown=ascii(text), is_password_wrong=True, **more)

    def password(self, name, written, meant, misses=(), user="bob", **more):
        """A file with one user, whose password is written in one way and means another."""
        blank = self.chance.choice([" ", "\n    ", "\r\n\t"])
        key = self.chance.choice(["user_%s", '"user_%s"']) if "@" not in user else '"user_%s"'
        text = blank.join(["Server {", "MODULE", f'{key % user}="{written}";', "};"])
        misses = [(user, one) for one in (written, re.sub(r"\\(.)", r"\1", written), *misses)]
        return self.case(name, text, [(user, meant)], misses, **more)


def forms(make):
    for name, text, cause in FORMS:
        secret, other = make.word(), make.word()
        yield make.case(name, text.replace("SECRET", secret).replace("OTHER", other), [("bob", secret), ("ann", "x")],
                        [("eve", other), ("bob", other)], cause=cause,
                        intended=AS_MEANT if name in ("byte order mark", "no-break space") else "")


def passwords(make):
    for written, meant in ESCAPES:
        before, behind = make.word(), make.word()
        yield make.password("escape", before + written + behind, before + meant + behind, is_confirmed=written == r"\101")
    for number in range(32):
        written, meant = map("".join, zip(*make.chance.choices(LITERALS + ESCAPES * (number % 2), k=make.chance.randint(2, 5))))
        # Two pieces may begin a variable by chance.
        if "${" not in meant:
            yield make.password("mixed password", written, meant, user=USERS[number % len(USERS)])
    yield make.password("empty password", "", "", cause="empty")
    yield make.password("backslash at the end of a line", "a\\\nb", "a\nb", ["ab"], cause=r"line \d")
    yield make.password("mail address", "secret", "secret", user="bob@example.org")
    yield make.password("Latin-1", "päss", "päss", ["p\ufffdss"], encoding="latin-1", cause="UTF-8")


def variables(make, folder):
    account, secret, other = pwd.getpwuid(os.getuid()), make.word(), make.word()
    properties = {"zk.secret": secret, "EQUALS": "a=b", "empty": "", "nested": "${zk.secret}", "path": r"C:\temp"}
    for written, meant in (("${zk.secret}", secret), ("a${zk.secret}b${EQUALS}", f"a{secret}ba=b"),
                           ("${user.home}", account.pw_dir), ("${user.name}", account.pw_name),
                           ("${user.dir}${/}x", f"{folder}/x"), ("${nested}", "${zk.secret}"),
                           ("${path}", r"C:\temp"), ("${{zk.secret}}", "${{zk.secret}}"), ("a${zk.secret", "a${zk.secret"),
                           (r"\${zk.secret}", secret), ("$${zk.secret}", "$" + secret), ("$zk.secret", "$zk.secret")):
        yield make.password("variable", written, meant, [secret], properties=properties)
    for written, meant in (("${empty}", ""), ("a${empty}", "a"), ("${file.separator}x", "/x")):
        yield make.password("variable", written, meant, properties=properties, cause="variable")
    for written in ("${nowhere}", "a${}"):
        yield make.case("unknown variable", f'Server {{ MODULE user_bob="{secret}" user_eve="{written}"; }};', [("bob", secret)],
                        [("eve", written), ("eve", ""), ("eve", "a")], cause="variable")
    yield make.password("variable of the environment", "${SHOP}", secret, environment={"SHOP": secret})
    yield make.password("property before environment", "${SHOP}", secret, [other], properties={"SHOP": secret},
                        environment={"SHOP": other})
    yield make.case("variable in a name", f'Server {{ MODULE "user_${{who}}"="{secret}"; }};', [("${who}", secret)],
                    [("bob", secret)], properties={"who": "bob"})


def cases(folder, chance):
    """`folder` is where the servers run."""
    make = Maker(chance)
    return [*forms(make), *passwords(make), *variables(make, folder)]
