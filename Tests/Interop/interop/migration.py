"""The manual's page on coming from Apache ZooKeeper and going back: its commands, as they are written, while clients work.

Every server has a terminal of its own. What the page tells the reader to adapt (files, ports, names) is set there; everything
else is typed as it stands. Apache's server is started and stopped by its own script.
"""

import textwrap

from . import harness
from .ensemble import *
from .kazoo_client import quiet
from .locks import Tool
from .mixed import elect, everyday, leader_replaced
from .traits import Trait

PAGE = os.path.join(ROOT, "docs", "operations", "Migration.md")
SCRIPTS = "/usr/share/zookeeper/bin"
SECONDS = 90


def commands(heading):
    """The blocks of commands below a heading of the page, in their order."""
    with open(PAGE, encoding="utf-8") as file:
        text = file.read()
    found = re.search(rf"^(#+) {re.escape(heading)}\n(.*?)(?=^#|\Z)", text, re.M | re.S)
    expect(found, f"the page has no heading “{heading}” any more")
    return re.findall(r"^```\n(.*?)^```$", found.group(2), re.M | re.S)


class Terminal:
    """A shell on the machine of one server."""

    def __init__(self, folder, environment):
        self.process = spawn(["bash", "--noprofile", "--norc"], cwd=folder, env=environment, stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        self.lines, self.grown, self.count = [], threading.Condition(), 0
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self.process.stdout:
            with self.grown:
                self.lines.append(line)
                self.grown.notify_all()

    def run(self, text, seconds=SECONDS):
        """Types commands and returns what they print."""
        self.count += 1
        end = f"end of block {self.count}\n"
        with self.grown:
            self.lines.clear()
            self.process.stdin.write(f"{{\n{text}\n}} </dev/null\nprintf '\\n{end}'\n")
            self.process.stdin.flush()
            ended = self.grown.wait_for(lambda: end in self.lines or self.process.poll() is not None, seconds)
            output = "".join(self.lines).removesuffix(end).strip()
        expect(ended and self.process.poll() is None,
               f"not done within {seconds} s:\n{textwrap.indent(text, '    ')}\nit printed: {output[-1500:]}")
        return output


class Machine(Server):
    """A server that is started and stopped at its terminal, now Apache's, now ours."""

    def __init__(self, settings=None):
        super().__init__(settings=settings)
        self.kind = "apache"
        self.variables, self.terminal = {}, None

    @property
    def log(self):
        return os.path.join(self.folder, "conclave.log")

    def open_terminal(self, more):
        """Sets what the page's reader sets."""
        programs = os.path.join(self.folder, "bin")
        os.makedirs(programs)
        os.symlink(os.path.join(SCRIPTS, "zkServer.sh"), os.path.join(programs, "zkServer.sh"))
        os.symlink(conclave_tool(), os.path.join(programs, "conclave"))
        with open(os.path.join(programs, "zkEnv.sh"), "w") as file:
            # What a package or an archive of Apache's brings along.
            file.write(f"ZOOCFGDIR={self.folder}/none\nZOO_LOG_DIR={self.folder}/apache\nJAVA=java\nJMXDISABLE=true\n"
                       f"CLASSPATH={zookeeper_classes()}\n"
                       'SERVER_JVMFLAGS="-Xmx512m -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=warn"\n')
        if shutil.which("nc") is None:
            path = os.path.join(programs, "nc")
            with open(path, "w") as file:
                file.write('#!/bin/bash\n{ exec 3<>"/dev/tcp/$1/$2"; } 2>/dev/null && cat >&3 && cat <&3\n')
            os.chmod(path, 0o755)
        self.variables = {"CONFIG": os.path.join(self.folder, "zoo.cfg"), "DATA": self.data, "PORT": str(self.port),
                          "LOG": self.log, **more}
        environment = {**os.environ, **self.variables, "PATH": programs + os.pathsep + os.environ["PATH"]}
        self.terminal = Terminal(self.folder, environment)

    def write_configuration(self):
        with open(self.variables["CONFIG"], "w") as file:
            file.writelines(f"{key}={value}\n" for key, value in self.settings.items() if value is not None)

    def run(self, text, seconds=SECONDS):
        try:
            return self.terminal.run(text, seconds)
        except Failure as failure:
            raise Failure(f"{failure}\n--- the server says\n{self.log_tail()}")

    def alive(self):
        return self.terminal is not None

    def log_tail(self, count=2000):
        text = ""
        for path in glob.glob(os.path.join(self.folder, "apache", "*.out")) + [self.log]:
            if os.path.exists(path):
                with open(path, errors="replace") as file:
                    text += f"[{os.path.basename(path)}] {file.read()[-count:]}\n"
        return text.strip()


class Site(Ensemble):
    """Machines 1, 2, … of which the first `count` form the ensemble at the beginning."""

    def __init__(self, count, machines, settings):
        self.ids = list(range(1, machines + 1))
        self.voters = list(range(1, count + 1))
        self.wires, self.kinds = None, "a" * machines
        self.servers, self.specifications = {}, {}
        for id_ in self.ids:
            self.servers[id_] = machine = Machine({"initLimit": "10", "syncLimit": "5", **settings})
            self.specifications[id_] = f"127.0.0.1:{free_port()}:{free_port()}:participant"
            with open(os.path.join(machine.data, "myid"), "w") as file:
                file.write(f"{id_}\n")

    def __exit__(self, *_):
        # What was started at a terminal is in the group of its process.
        for machine in self.servers.values():
            if machine.terminal is not None:
                end_process(machine.terminal.process)

    @property
    def running(self):
        return list(self.voters)


class User(Writer):
    """Creates nodes one after the other and reads each again, at a measured pace, on one session through all of it."""

    pace = 0.02

    def write(self, connection):
        while not self.ended.is_set():
            self.number += 1
            number = self.number
            try:
                reply = connection.call(CREATE, create_(self.path(number), b"%d" % number), xid=2 * number)
            except (Closed, TimeoutError, OSError):
                self.unknown.append(number)
                return
            if reply.error:
                self.unknown.append(number)
                expect(reply.error == -4, f"create {number}: error {reply.error}")
                return
            self.acknowledged.append((number, reply.zxid, time.monotonic()))
            try:
                reply = connection.call(GET_DATA, path_watch_(self.path(number)), xid=2 * number + 1)
            except (Closed, TimeoutError, OSError):
                return
            expect(reply.error == 0 and decode_body(GET_DATA, reply.body)[0] == b"%d" % number,
                   f"{self.path(number)} was acknowledged and is read with error {reply.error}")
            self.ended.wait(self.pace)

    def longest_wait(self):
        moments = [moment for _, _, moment in self.acknowledged]
        return max(later - earlier for earlier, later in zip(moments, moments[1:]))


class Clients:
    """What uses the ensemble all the time: writers that read, kazoo with an ephemeral node and a watch, and a job under
    `conclave lock`."""

    def __init__(self, site):
        from kazoo.client import KazooClient
        quiet()
        self.site = site
        ports = site.ports()
        first = site.session(site.wait_leader())
        for path in ("/load", "/watched", "/locks"):
            expect_equal(first.ask(CREATE, create_(path))[0], 0, f"create {path}")
        first.close_session()
        self.users = [User(ports[number % 3:] + ports[:number % 3], f"w{number}") for number in range(3)]
        for user in self.users:
            user.start()
        hosts = ",".join(f"127.0.0.1:{port}" for port in ports)
        self.kazoo, self.states, self.heard = KazooClient(hosts=hosts, timeout=30), [], threading.Event()
        self.kazoo.add_listener(lambda state: self.states.append(state) and None)
        self.kazoo.start(30)
        self.session = self.kazoo.client_id[0]
        self.kazoo.create("/kept", b"", ephemeral=True)
        self.watch()
        self.job = Tool(type("Hosts", (), {"hosts": hosts}), "/locks/job", "job", session=30_000)
        self.job.acquire()
        self.job.wait_held()

    def watch(self):
        self.heard.clear()
        self.kazoo.retry(self.kazoo.get, "/watched", watch=lambda event: self.heard.set())

    def expect_well(self, what):
        """After each step: everybody has written since, nobody has lost a session, and the watch set before hears a change."""
        begin = time.monotonic()
        for user in self.users:
            wait_until(lambda: user.trouble or user.acknowledged and user.acknowledged[-1][2] > begin,
                       f"{what}: {user.label} writes{self.site.tails()}", PATIENCE)
            expect(user.trouble is None, f"{what}: {user.label}: {user.trouble}")
        writer = self.site.session(self.site.wait_leader(*self.site.voters))
        expect_equal(writer.ask(SET_DATA, set_data_("/watched", what.encode()))[0], 0, "set")
        error, value = writer.ask(EXISTS, path_watch_("/kept"))
        expect(error == 0 and value[0].owner == self.session, f"{what}: the ephemeral node of the session has gone")
        writer.close_session()
        expect(self.heard.wait(30), f"{what}: the watch was not heard; {self.states}")
        self.watch()
        expect("LOST" not in self.states, f"{what}: kazoo's session ended: {self.states}")
        expect(self.job.speaker.process.poll() is None, f"{what}: the job lost its lock; {self.job.told()}")

    def finish(self):
        for user in self.users:
            user.finish()
            sessions = {session for session, _, _ in user.sessions}
            expect(len(sessions) == 1, f"{user.label} had the sessions {sorted(sessions)}")
        expect_equal(self.kazoo.client_id[0], self.session, "kazoo's session")
        self.job.release()
        self.close()
        load = Load.__new__(Load)
        load.ensemble, load.parent, load.writers = self.site, "/load", self.users
        count = load.verify(*self.site.voters)
        wait = max(user.longest_wait() for user in self.users)
        return f"{count} acknowledged writes, longest wait for one {wait:.1f} s, {sum(u.moves for u in self.users)} connections"

    def close(self):
        for user in self.users:
            user.ended.set()
        try:
            self.kazoo.stop()
            self.kazoo.close()
        except Exception:  # The servers are gone if the check failed.
            pass


def role(machine, block):
    """What the page's question answers: `leader` or `follower`."""
    found = re.search(r"Mode: (\w+)", machine.run(block))
    return found.group(1) if found else None


def expect_variables(block, names):
    """The variables that the reader is told to set are those that are set here."""
    expect_equal(sorted(re.findall(r"^(?:export )?([A-Z_]+)=", block, re.M)), sorted(names), "variables of the page")


def begin(site, variables):
    """Apache's servers, started by their script."""
    for id_, machine in site.servers.items():
        machine.open_terminal(variables(id_))
    members = {f"server.{id_}": site.specifications[id_] for id_ in site.voters}
    for id_ in site.voters:
        site[id_].settings.update(members)
        site[id_].write_configuration()
        site[id_].run('zkServer.sh start "$CONFIG"')
    site.wait_serving(*site.voters)


def check_restart():
    """Over and back by rolling restart."""
    if harness.proving:
        raise Skipped("needs the tool")
    settings, ask = commands("By rolling restart")
    over, wait = commands("Switch a server to Conclave")
    back, = commands("Roll a server back")
    with Site(3, 3, {"snapCount": "2000"}) as site:
        begin(site, lambda id_: {})
        expect_variables(settings, site[1].variables)
        clients = Clients(site)
        try:
            for way, kind in ((over, "conclave"), (back, "apache"), (over, "conclave")):
                # The leader comes last.
                for id_ in sorted(site.voters, key=lambda id_: role(site[id_], ask) == "leader"):
                    site[id_].run(way)
                    site[id_].kind = kind
                    printed = site[id_].run(wait)
                    expect("Mode: " in printed, f"server {id_} says {printed!r}")
                    clients.expect_well(f"server {id_} is {kind}'s")
            told = clients.finish()
            site.agree(*site.voters, digests=False)
            return told
        finally:
            clients.close()


def check_reconfiguration():
    """Over to new machines and on to others by reconfiguration: three of Apache's, three of ours, three of Apache's."""
    if harness.proving:
        raise Skipped("needs the tool")
    settings, = commands("By reconfiguration")
    add, = commands("Add a server")
    remove, = commands("Remove a server")
    start_apache, = commands("Return to Apache's servers")
    stop_apache = commands("Switch a server to Conclave")[0].splitlines()[0]
    stop_ours = "".join(line for line in commands("Roll a server back")[0].splitlines(True) if not line.startswith("zkServer.sh"))
    start_ours = next(line for line in add.splitlines() if line.startswith("nohup "))

    with Site(3, 9, {"reconfigEnabled": "true"}) as site:
        servers = ",".join(server.hosts for server in site.servers.values())

        def variables(id_):
            return {"NEW": str(id_), "OLD": str(id_ - 3), "CONCLAVE_SERVER": servers, "CONCLAVE_AUTH": "digest:super:test",
                    "ADDRESS": f"{site.specifications[id_]};{site[id_].hosts}"}
        begin(site, variables)
        expect_variables(settings, site[4].variables)
        clients = Clients(site)
        try:
            for first, kind, start, stop in ((4, "conclave", start_ours, stop_apache), (7, "apache", start_apache, stop_ours)):
                # The leader goes last.
                olds = sorted(site.voters, key=lambda id_: site.role(id_) == "leader")
                for old, new in zip(olds, range(first, first + 3)):
                    machine = site[new]
                    machine.kind = kind
                    os.remove(os.path.join(machine.data, "myid"))
                    machine.settings.update({"clientPort": None, "clientPortAddress": None})
                    machine.write_configuration()
                    machine.run(f"OLD={old}")
                    printed = machine.run(add.replace(start_ours, start))
                    expect(f"server.{new}=" in printed, f"server {new} was not added: {printed!r}{site.tails()}")
                    site.voters.append(new)
                    clients.expect_well(f"server {new} ({kind}'s) is there")
                    printed = machine.run(remove)
                    expect(f"server.{new}=" in printed and f"server.{old}=" not in printed,
                           f"server {old} was not removed: {printed!r}{site.tails()}")
                    site.voters.remove(old)
                    site[old].run(stop)
                    clients.expect_well(f"server {old} has gone")
            told = clients.finish()
            site.agree(*site.voters, digests=False)
            return told
        finally:
            clients.close()


def check_releases():
    """On the way from an old release to a new one, servers of both and ours are one ensemble."""
    with Ensemble("oca") as ensemble:
        elect(ensemble, 3)
        everyday(ensemble, "/first")
        leader_replaced(ensemble, "/replaced")
        everyday(ensemble, "/second")
        return f"{ensemble.agree(digests=False)} nodes; server {ensemble.leader()} led in the end"


CHECKS = [
    ("migration-releases", "servers of both releases of Apache's and ours in one ensemble", check_releases),
    ("migration-restart", "the manual's way from Apache's servers to ours and back, by rolling restart, under load",
     check_restart, Trait.BOTH_RELEASES),
    ("migration-reconfig", "the same by reconfiguration, over to new servers and on to others", check_reconfiguration,
     Trait.SLOW),
]
