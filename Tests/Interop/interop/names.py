"""Names and addresses of servers, in a network of their own: two families, a name that is published late, several addresses.

Needs root, for the network and for another /etc/hosts.
"""

from .harness import *

#: In front of every script. `$d` is a folder, `hosts` replaces the table of names, `serve NUMBER` starts a server.
PRELUDE = """
set -u
ip link set lo up
export HOME=$d
hosts() { printf '%s\\n' "$@" > $d/hosts; }
hosts '127.0.0.1 localhost' '::1 localhost'
mount --bind $d/hosts /etc/hosts
serve() { "$CONCLAVE" server $d/$1.cfg --log-format json > $d/$1.log 2>&1 & }
trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT
ask() { "$CONCLAVE" shell --connect-timeout 20s --server "$@"; }
"""


def inside(script, seconds=90):
    """Runs a script in a network and with a table of names of its own; its output, if it ended well."""
    if os.geteuid() != 0 or shutil.which("unshare") is None or shutil.which("ip") is None:
        raise Skipped("needs root, unshare and ip")
    folder = temporary_folder()
    process = spawn(["unshare", "-nm", "bash", "-c", PRELUDE + script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                    text=True, env={**os.environ, "CONCLAVE": conclave_tool(), "d": folder})
    try:
        output, _ = process.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        raise Failure(f"not within {seconds} s: {script}")
    if process.returncode:
        logs = "".join(open(path).read()[-1500:] for path in sorted(glob.glob(os.path.join(folder, "*.log"))))
        raise Failure(f"{output}\n{logs}")
    return output.strip()


def check_families():
    """A server that listens at a name with an IPv4 and an IPv6 address is found at both."""
    return inside("""
printf 'dataDir=%s/1\\nclientPort=32001\\nclientPortAddress=localhost\\n' $d > $d/1.cfg
serve 1
ask 127.0.0.1:32001 create /four && ask '[::1]:32001' create /six
""")


def check_late():
    """The server's own name is published when it has been missed."""
    return inside("""
hosts '127.0.0.1 localhost'
mkdir $d/1; echo 1 > $d/1/myid
printf 'tickTime=500\\ninitLimit=10\\nsyncLimit=5\\nstandaloneEnabled=false\\n' > $d/1.cfg
printf 'dataDir=%s/1\\nclientPort=32001\\nserver.1=zk-0:32002:32003\\n' $d >> $d/1.cfg
serve 1
timeout 60 bash -c 'until grep -q "warning.*zk-0" $0; do sleep 0.1; done' $d/1.log || exit 1
hosts '127.0.0.1 localhost zk-0'
ask 127.0.0.1:32001 create /late
""")


def check_several():
    """Three servers with two addresses each lose the first of them."""
    return inside("""
for n in 1 2 3; do ip addr add 10.0.1.$n/32 dev lo; ip addr add 10.0.2.$n/32 dev lo; done
for n in 1 2 3; do
  mkdir $d/$n; echo $n > $d/$n/myid
  printf 'tickTime=500\\ninitLimit=10\\nsyncLimit=4\\nmultiAddress.enabled=true\\n' > $d/$n.cfg
  printf 'dataDir=%s/%s\\nclientPort=3200%s\\n' $d $n $n >> $d/$n.cfg
  for m in 1 2 3; do echo "server.$m=10.0.1.$m:2888:3888|10.0.2.$m:2889:3889"; done >> $d/$n.cfg
  serve $n
done
for n in 1 2 3; do ask 127.0.0.1:3200$n create /first-$n || exit 1; done
for n in 1 2 3; do ip addr del 10.0.1.$n/32 dev lo; done
# The leader steps down when nothing has been heard for syncLimit.
for n in 1 2 3; do timeout 60 bash -c 'until grep -q roleLost $0; do sleep 0.1; done' $d/$n.log || exit 1; done
for n in 1 2 3; do ask 127.0.0.1:3200$n create /second-$n || exit 1; done
""")


CHECKS = [
    ("names-families", "a name with addresses of both families: found at both", check_families),
    ("names-late", "the server's own name is published after its start: it waits", check_late),
    ("names-several", "servers with two addresses each lose the first: they find each other over the second", check_several),
]
