"""Logins by Kerberos, with a key distribution centre of their own on loopback. Its packages are unpacked, not installed."""

from .keys import *

PACKAGES = ("krb5-kdc krb5-admin-server krb5-user libkdb5-10 libkadm5srv-mit12 libgssrpc4 libverto1 libverto-libev1 "
            "libev4").split()
MODULE = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true"


class Realm:
    """While it is entered, all programs that are started belong to it."""

    def __init__(self, name, principals):
        """`principals`: by the names of their keytabs."""
        self.name, self.principals, self.folder = name, principals, temporary_folder()

    def __enter__(self):
        folder, port = self.folder, free_port()
        run("apt-get", "-qq", "download", *PACKAGES, cwd=folder)
        for package in glob.glob(folder + "/*.deb"):
            run("dpkg", "-x", package, folder)
        libraries, = glob.glob(folder + "/usr/lib/*-linux-gnu")
        self.configuration = secret_file(f"""
[libdefaults]
default_realm = {self.name}
dns_canonicalize_hostname = false
dns_lookup_kdc = false
dns_lookup_realm = false
rdns = false
qualify_shortname = ""
udp_preference_limit = 1
clockskew = 2
[realms]
{self.name} = {{
kdc = 127.0.0.1:{port}
kdc_listen = 127.0.0.1:{port}
kdc_tcp_listen = 127.0.0.1:{port}
database_name = {folder}/database
key_stash_file = {folder}/stash
}}
[dbmodules]
db_module_dir = {libraries}/krb5/plugins/kdb
""")
        self.before = dict(os.environ)
        os.environ.update(KRB5_CONFIG=self.configuration, KRB5_KDC_PROFILE=self.configuration, KRB5RCACHEDIR=folder,
                          KRB5CCNAME=folder + "/tickets", LD_LIBRARY_PATH=libraries,
                          PATH=f"{folder}/usr/bin:{folder}/usr/sbin:{os.environ['PATH']}")
        run("kdb5_util", "create", "-s", "-P", "secret")
        for keytab, principal in self.principals.items():
            run("kadmin.local", "addprinc", "-randkey", principal)
            run("kadmin.local", "ktadd", "-k", self.keytab(keytab), principal)
        self.port = port
        self.start()
        return self

    def start(self):
        self.process = spawn(["krb5kdc", "-n"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.port)) == 0
        wait_until(listens, "the key distribution centre listens")

    def stop(self):
        self.process.kill()
        self.process.wait()

    def __exit__(self, *_):
        os.environ.clear()
        os.environ.update(self.before)

    def keytab(self, name):
        return f"{self.folder}/{name}.keytab"

    def login_file(self, section, name):
        return secret_file(
            f'{section} {{ {MODULE} keyTab="{self.keytab(name)}" principal="{self.principals[name]}@{self.name}"; }};')


def check():
    principals = {"server": "zookeeper/localhost", "other": "other/localhost", "alice": "alice", "job": "job/host"}
    with Realm("CONCLAVE.TEST", principals) as realm:
        java_realm = {"java.security.krb5.conf": realm.configuration}
        rules = {"security.auth_to_local": "RULE:[2:$1-$2](job.*)s/o/0/g DEFAULT",
                 "kerberos.removeHostFromPrincipal": "true", "kerberos.removeRealmFromPrincipal": "true"}
        for settings, alice, job in (({}, "alice@CONCLAVE.TEST", "job/host@CONCLAVE.TEST"), (rules, "alice", "j0b-h0st")):
            settings = {**settings, **SASL_PROVIDER, "sessionRequireClientSASLAuth": "true"}
            for server in (Apache(settings=settings, properties=dict(java_realm)), Conclave(settings=settings)):
                def expect_login(credential, wanted, status=0):
                    found = shell(server.port, "--auth", "kerberos:" + credential, "whoami", host="localhost", status=status)
                    expect(wanted in found, f"{credential} at {server.kind}: {found}")
                with use_login_file(server, realm.login_file("Server", "server")):
                    expect_login("zookeeper", "No Kerberos credentials", status=1)
                    run("kinit", "-kt", realm.keytab("alice"), "alice")
                    expect_login("zookeeper", f"sasl: {alice}\n")
                    expect_login("zookeeper:" + realm.keytab("job"), f"sasl: {job}\n")
                    expect_login("other", "refused the login", status=1)
                    run("kdestroy")
                    properties = {**java_realm, "java.security.auth.login.config": realm.login_file("Client", "job")}
                    expect_equal(java_client(properties, "create", f"localhost:{server.port}", "/java"), f"sasl:{job}\n",
                                 f"Java's node at {server.kind}")
                    for token in (b"\x60", b"no ticket", bytes(70_000)) if server.kind == "conclave" else ():
                        expect_equal(open_session(server.port).call(SASL, buffer_(token)).error, -124, "a bad token")


def check_outage():
    with Realm("CONCLAVE.TEST", {"server": "zookeeper/localhost", "job": "job"}) as realm:
        run("kadmin.local", "modprinc", "-maxlife", "4s", "job")
        with use_login_file(Conclave(settings={"tickTime": "200"}), realm.login_file("Server", "server")) as server:
            login = ["--auth", "kerberos:zookeeper:" + realm.keytab("job")]
            found = shell(server.port, "--auth", "kerberos:zookeeper:/none", "whoami", host="localhost", status=1)
            expect("keytab /none: No such file" in found, found)
            member = spawn([conclave_tool(), "members", "join", "/group", "a", "--server", f"localhost:{server.port}",
                            "--session-timeout", "2s", *login], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

            def is_member():
                expect(member.poll() is None, f"the member has ended with status {member.returncode}")
                return "Ephemerals (1)" in word(server.port, "dump")
            wait_until(is_member, "it joins", PATIENCE)
            realm.stop()
            found = run(conclave_tool(), "shell", "--server", f"localhost:{server.port}", "--connect-timeout", "7s", *login,
                        "whoami", status=3)
            expect("Kerberos is unavailable" in found and "SASL with" not in found, found)
            # Its ticket has ended by now, and it needs one to come back.
            server.stop()
            server.start()
            wait_until(lambda: not is_member(), "its session expires", PATIENCE)
            realm.start()
            wait_until(is_member, "it joins again", 2 * PATIENCE)
            member.kill()


CHECKS = []
LONG_CHECKS = [("kerberos", "our client and Apache's log in by Kerberos at both servers, as the same users", check),
               ("kerberos-outage", "a member whose ticket and session end while the KDC is away joins again", check_outage)]
