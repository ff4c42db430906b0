"""Configuration files with odd lines: what Apache's server takes, Conclave's must take too.

The exception is a line that asks for protection and has no effect, which SecuritySettingTests covers.
"""

import queue

from .harness import *

#: Each stands in a file of its own, behind dataDir and clientPort. A vertical bar between blanks separates lines.
LINES = """
clientPortAddress=
clientPortAddress=[::1]
clientPortAddress=localhost
clientPortAddress = 127.0.0.1
clientPortListenBacklog=0
minSessionTimeout=0
initLimit=0
syncLimit=-1
peerType=OBSERVER
electionAlg=03
maxClientCnxns=-1
autopurge.purgeInterval=-1 | autopurge.snapRetainCount=0
skipACL=true
forceSync=false
snapCount=many
snapCount=
snapCount=0x10
preAllocSize=64M
maxBatchSize=0
globalOutstandingLimit=0
jute.maxbuffer=1
fsync.warningthresholdms=-1
digest.enabled=yes
datadir.autocreate=TRUE
snapshot.compression.method=gz
commitLogCount=x
leader.maxConcurrentSnapSyncs=0
cnxTimeout=x
DigestAuthenticationProvider.superDigest=
DigestAuthenticationProvider.superDigest=nobody
enforce.auth.enabled=false | enforce.auth.schemes=digest
enforce.auth.enabled=no
enforce.auth.enable=false
sslQuorum=true
portUnification=true
oraclePath=/nowhere
secureClientPort=0
authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
quorum.auth.enableSasl=true | quorum.auth.learnerRequireSasl=true
quorum.auth.learner.saslLoginContext=QuorumLearner
localSessionsEnabled=true | localSessionsUpgradingEnabled=true
reconfigEnabled=true
metricsProvider.className=org.apache.zookeeper.metrics.impl.DefaultMetricsProvider
zookeeper.clientPort=x
zookeeper.skipACL=yes
tickTime=none | tickTime=500
tickTime : 500
tickTime 500
tick\\u0054ime=5\\
  00
weight.1=1
server.1=localhost:34998:34999 | group.1=1 | weight.1=1
server.1=localhost:34998:34999;
server.1=localhost:34998:34999: participant
server.1=localhost:34998:34999:;
server.2=localhost:34998:34999;1
"""

#: Lines for a server that is an ensemble by itself.
MEMBER_LINES = """
initLimit=1 | syncLimit=1
leaderServes=true
leaderServes=NO
leaderServes=false
zookeeper.leaderServes=no
peerType=Observer
peerType=PARTICIPANT
syncEnabled=false
observerMasterPort=0
observerMasterPort=-1
observer.reconnectDelayMs=x
connectToLearnerMasterLimit=0
connectToLearnerMasterLimit=-1
cnxTimeout=x
cnxTimeout=0
quorumCnxnTimeoutMs=-1
electionPortBindRetry=0
electionPortBindRetry=-1
fastleader.minNotificationInterval=x
fastleader.maxNotificationInterval=
leader.maxTimeToWaitForEpoch=0
leader.maxTimeToWaitForEpoch=x
leader.maxConcurrentDiffSyncs=0
leaderConnectDelayDuringRetryMs=x
commitLogCount=10
commitLogCount=0x400
snapshotSizeFactor=x
snapshotSizeFactor=2
snapshotSizeFactor=
forceSnapshotSync=yes
jute.maxbuffer.extrasize=0
jute.maxbuffer.extrasize=x
readonlymode.enabled=yes
tcpKeepAlive=1
quorumListenOnAllIPs=TRUE
multiAddress.enabled=true | multiAddress.reachabilityCheckTimeoutMs=10
localSessionsUpgradingEnabled=true
localSessionsEnabled=True | localSessionsUpgradingEnabled=True
reconfigEnabled=TRUE
sslQuorum=false | portUnification=false | sslQuorumReloadCertFiles=true
quorum.auth.enableSasl=false | quorum.auth.learnerRequireSasl=false | quorum.cnxn.threads.size=20
group.1=1 | weight.1=1
weight.1=1
group.1=1
extendedTypesEnabled=true
"""


def answers(paths):
    """What Apache's parser says of each file: refused, or where clients would connect."""
    result = subprocess.run(["java", "-cp", compiled("Configurations"), "Configurations", *paths], capture_output=True,
                            text=True, timeout=60)
    expect(result.returncode == 0, f"the reader ended with {result.returncode}: {result.stderr[-2000:]}")
    return result.stdout.split()


def files():
    """Pairs of a line and the file that has it; each with a data directory of its own."""
    for lines, is_member in ((LINES, False), (MEMBER_LINES, True)):
        for line in re.sub(r"\\\n", "\\\\\0", lines.strip()).split("\n"):
            folder = temporary_folder()
            path = os.path.join(folder, "zoo.cfg")
            os.mkdir(f"{folder}/data")
            text = f"dataDir={folder}/data\nclientPort={free_port()}\n"
            if is_member:
                text += "standaloneEnabled=false\ninitLimit=10\nsyncLimit=5\n"
                text += f"server.1=localhost:{free_port()}:{free_port()}\n"
                with open(f"{folder}/data/myid", "w") as file:
                    file.write("1\n")
            with open(path, "w") as file:
                file.write(text + line.replace(" | ", "\n").replace("\0", "\n") + "\n")
            yield line.replace("\0", " "), path


def start(path):
    """Where Conclave's server serves clients, or None if it ends."""
    process = spawn([conclave_tool(), "server", path], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    found, said = queue.Queue(), []

    def read():
        for line in process.stdout:
            said.append(line)
            if line.startswith("serving clients on "):
                found.put(line.split()[-1])
        found.put(None)
    threading.Thread(target=read, daemon=True).start()
    try:
        return found.get(timeout=60), said
    except queue.Empty:
        raise Failure(f"neither serves nor ends: {path}: {said}")
    finally:
        end_process(process, signal.SIGTERM)


def check_lines():
    pairs = list(files())
    said_by_apache = answers([path for _, path in pairs])
    expect_equal(len(said_by_apache), len(pairs), "answers of Apache's parser")
    taken, wrong = 0, []
    for (line, path), answer in zip(pairs, said_by_apache):
        if answer == "refused":
            continue
        taken += 1
        address, said = start(path)
        if address is None:
            wrong.append(f"{line}: {''.join(said).strip()}")
        # Without an address Apache's server listens everywhere and Conclave's at loopback; a named one must be the same.
        elif answer != "everywhere" and not address.startswith(("127.0.0.1:", "localhost:", "[::1]:")):
            wrong.append(f"{line}: listens at {address}, Apache's server at {answer}")
    expect(not wrong, f"{len(wrong)} of {taken} files that Apache's server takes:\n" + "\n".join(wrong))
    expect(taken > 80, f"Apache's server takes only {taken} of the files")
    return f"{taken} files"


CHECKS = [
    ("configuration", "files with odd lines: what Apache's server takes, ours takes too", check_lines),
]
