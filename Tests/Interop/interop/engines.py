"""Spark, Flink and Hadoop's elector on three of our servers, through a crash of those servers and of their own leader."""

from . import releases
from .programs import *

FLINK = "apache-flink-libraries==2.3.0"
#: Spark and Flink reach into these packages of the JDK.
OPENS = [f"--add-opens=java.base/{name}=ALL-UNNAMED"
         for name in ("java.lang", "java.lang.invoke", "java.net", "java.nio", "java.util", "sun.nio.ch")]


def spark_jars():
    return jars(releases.PACKAGE, r"/deps/jars/[^/]+\.jar$")


def java_with(name, classes):
    """Compiles a program below `java` against these classes alone; returns the command of a JVM that has both."""
    folder = temporary_folder()
    result = subprocess.run(["javac", "-nowarn", "-proc:none", "-cp", classes, "-d", folder,
                             os.path.join(ROOT, "Tests", "Interop", "java", name + ".java")],
                            capture_output=True, text=True, timeout=PATIENCE)
    expect(result.returncode == 0, f"javac: {result.stderr[-2000:]}")
    return JAVA + OPENS + ["-Djava.io.tmpdir=" + temporary_folder(), "-cp", f"{folder}:{classes}"]


def check_spark():
    command, folder = java_with("SparkJobs", spark_jars() + "/*"), temporary_folder()
    variables = {"SPARK_HOME": os.path.dirname(spark_jars()), "SPARK_SCALA_VERSION": "2.13", "SPARK_LOCAL_DIRS": folder,
                 "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_HOSTNAME": "127.0.0.1"}
    ports, pages = [free_port(), free_port()], [free_port(), free_port()]
    address = "spark://" + ",".join(f"127.0.0.1:{port}" for port in ports)
    with Cluster() as cluster:
        command += [f"-Dspark.{key}={value}" for key, value in {
            "deploy.recoveryMode": "ZOOKEEPER", "deploy.zookeeper.url": cluster.hosts, "master.rest.enabled": "false",
            "master": address, "executor.memory": "512m", "executor.extraJavaOptions": " ".join(JAVA[2:])}.items()]

        def daemon(name, main, port, page, *more):
            return cluster.run(name, command + ["org.apache.spark.deploy." + main, "--host", "127.0.0.1", "--port", str(port),
                                                "--webui-port", str(page), *more], folder, variables)

        def becomes(index, status):
            """Waits for a master's status; returns the workers and applications that it knows, with their states."""
            state = cluster.until(lambda: (found := ask_json(pages[index], "/json/")).get("status") == status and found,
                                  f"master {index} is {status}")
            return {each["id"]: each["state"] for each in state["workers"] + state["activeapps"]}

        def count(number):
            application.tell(str(number))
            cluster.until(lambda: f"counted {number}\n" in application.output, f"a job counts {number} values")

        masters = []
        for index, status in enumerate(("ALIVE", "STANDBY")):
            masters.append(daemon(f"master-{index}", "master.Master", ports[index], pages[index]))
            becomes(index, status)
        daemon("worker", "worker.Worker", free_port(), free_port(), "--cores", "1", "--memory", "1g", "--work-dir", folder, address)
        application = cluster.run("application", command + ["-Dspark.ui.enabled=false", "SparkJobs"], folder, variables)
        count(100)
        known = becomes(0, "ALIVE")
        expect_equal(sorted(known.values()), ["ALIVE", "RUNNING"], "the worker and the application")

        masters[0].kill()
        expect_equal(becomes(1, "ALIVE"), known, "what the second master has recovered")
        count(200)
        masters[0].start()
        becomes(0, "STANDBY")

        # A master that leads ends itself when it loses its connection, with Apache's servers too.
        cluster.programs.remove(masters[1])
        cluster.kill_all(sessions_return=False)
        cluster.until(lambda: masters[1].process.poll() is not None, "the master that led ends")
        expect_equal(becomes(0, "ALIVE"), known, "what the first master has recovered")
        count(300)
        cluster.expect_alive()
        return "Spark " + re.search(r"Running Spark version (\S+)", masters[0].output).group(1)


def check_flink():
    command = java_with("FlinkJob", jars(FLINK, r"/lib/(flink-dist|log4j)[^/]*\.jar$") + "/*") + ["-Dlog4j2.level=INFO"]
    folder, ports = temporary_folder(), [free_port(), free_port()]
    with Cluster() as cluster:
        settings = {
            "high-availability.type": "zookeeper", "high-availability.zookeeper.quorum": cluster.hosts,
            "high-availability.zookeeper.client.session-timeout": "10s", "high-availability.storageDir": f"file://{folder}/ha",
            "execution.checkpointing.interval": "1s", "execution.checkpointing.dir": f"file://{folder}/checkpoints",
            "security.delegation.tokens.enabled": "false", "taskmanager.cpu.cores": 1}
        for key in ("jobmanager.rpc.address", "jobmanager.bind-host", "taskmanager.host", "taskmanager.bind-host",
                    "rest.address", "rest.bind-address"):
            settings[key] = "127.0.0.1"
        # Flink's scripts would compute these.
        for key in ("task.heap.size", "task.off-heap.size", "framework.heap.size", "framework.off-heap.size", "managed.size",
                    "network.min", "network.max", "jvm-metaspace.size", "jvm-overhead.min", "jvm-overhead.max"):
            settings["taskmanager.memory." + key] = "64m"
        write(folder, "config.yaml", "".join(f"{key}: {value}\n" for key, value in settings.items()))

        def daemon(name, main, *more):
            return cluster.run(name, command + ["org.apache.flink." + main, "--configDir", folder, *more], folder)

        def manager(index):
            return daemon(f"manager-{index}", "container.entrypoint.StandaloneApplicationClusterEntryPoint",
                          "--job-classname", "FlinkJob", f"-Drest.port={ports[index]}")

        def checkpoint(port, after):
            """Waits until the job is restored from checkpoint `after` or a later one and completes more; returns the last."""
            def completed():
                for job in ask_json(port, "/jobs").get("jobs", ()):
                    latest = ask_json(port, f"/jobs/{job['id']}/checkpoints").get("latest", {})
                    restored, last = ((latest.get(kind) or {"id": 0})["id"] for kind in ("restored", "completed"))
                    return after <= restored < last - 1 and last
            return cluster.until(completed, f"the job goes on from checkpoint {after}")

        managers = [manager(0), manager(1)]
        tasks = daemon("tasks", "runtime.taskexecutor.TaskManagerRunner")
        last = checkpoint(ports[0], 0)
        cluster.until(lambda: all(ask_json(port, "/jobs") for port in ports), "both managers answer")

        # Flink gives up the leadership with the connection, and restores the job.
        cluster.kill_all()
        last = checkpoint(ports[0], last)

        leader, = cluster.until(lambda: [index for index in (0, 1) if f"Completed checkpoint {last} " in managers[index].output],
                                "the manager that leads logs its checkpoint")
        managers[leader].kill()
        checkpoint(ports[1 - leader], last)
        numbers = [int(found) for found in re.findall(r"^number (\d+)$", tasks.output, re.M)]
        expect_equal(numbers.count(1), 1, "starts from the beginning")
        expect_equal(len(set(numbers)), max(numbers), "numbers without a gap")
        cluster.expect_alive()
        return "Flink " + ask_json(ports[1 - leader], "/config")["flink-version"]


#: Bytes behind the tag of each constant of a class file, texts aside (The Java Virtual Machine Specification, 4.4).
CONSTANT_BYTES = {3: 4, 4: 4, 5: 8, 6: 8, 7: 2, 8: 2, 9: 4, 10: 4, 11: 4, 12: 4, 15: 3, 16: 2, 17: 4, 18: 4}


def unshaded(code):
    """A class of Hadoop's client jar with ZooKeeper's real names. That jar renames ZooKeeper's client, and does not contain it."""
    result, place, left = bytearray(code[:10]), 10, int.from_bytes(code[8:10], "big") - 1
    while left:
        tag = code[place]
        if tag == 1:
            end = place + 3 + int.from_bytes(code[place + 1:place + 3], "big")
            text = re.sub(rb"org/apache/hadoop/shaded/(?=org/apache/zookeeper/)", b"", code[place + 3:end])
            result += struct.pack(">BH", tag, len(text)) + text
        else:
            end = place + 1 + CONSTANT_BYTES[tag]
            result += code[place:end]
        # Numbers of eight bytes count as two constants.
        place, left = end, left - (2 if tag in (5, 6) else 1)
    return bytes(result) + code[place:]


def check_hadoop():
    folder = temporary_folder()
    hadoop, = glob.glob(spark_jars() + "/hadoop-client-api-*.jar")
    with zipfile.ZipFile(hadoop) as source, zipfile.ZipFile(folder + "/elector.jar", "w") as target:
        for name in source.namelist():
            if re.search(r"/(ActiveStandbyElector|ZKUtil|SecurityUtil)\b.*\.class$", name):
                target.writestr(name, unshaded(source.read(name)))
    command = java_with("HadoopCandidate", f"{folder}/elector.jar:{spark_jars()}/*")
    with Cluster() as cluster:
        def told(program):
            return re.findall(r"^told: (.*)$", program.output, re.M)

        def hears(program, *last):
            cluster.until(lambda: tuple(told(program)[-len(last):]) == last, f"{program.name} is told {last}")

        def candidate(name, role):
            program = cluster.run(name, command + ["HadoopCandidate", cluster.hosts, name], folder)
            hears(program, role)
            return program

        one, two = candidate("one", "active"), candidate("two", "standby")
        cluster.kill_all()
        hears(one, "neutral", "active")
        hears(two, "neutral", "standby")
        expect("active" not in told(two), "both were active")

        one.kill()
        hears(two, "fence one", "active")

        three = candidate("three", "standby")
        two.tell("")
        hears(three, "active")
        expect("fence two" not in told(three), "a candidate that resigned was fenced")
        cluster.expect_alive()
        return "Hadoop " + re.search(r"([\d.]+)\.jar$", hadoop).group(1)


CHECKS = []
LONG_CHECKS = [
    ("program-spark", "an application goes on when its master is killed, and when our servers are", check_spark),
    ("program-flink", "a job goes on from its checkpoint when our servers are killed, and when its manager is", check_flink),
    ("program-hadoop", "the active one stays when our servers are killed; the next one fences it when it is killed", check_hadoop),
]
