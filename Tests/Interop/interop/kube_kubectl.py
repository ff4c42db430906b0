"""Runs the real kubectl, except for `exec` and `port-forward`, whose streams only a real kubelet can serve.

Usage: kube_kubectl.py KUBECTL NODE_FOLDER ARGUMENTS...
"""

import contextlib
import ctypes
import json
import os
import select
import socket
import sys
import threading
from pathlib import Path


def relay(client, port):
    # A connection that breaks at one end is closed at the other end too.
    with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", port)) as server:
        while readable := select.select([client, server], [], [], 120)[0]:
            data = readable[0].recv(65536)
            if not data:
                return
            (server if readable[0] is client else client).sendall(data)


def forward_ports(pod, ports):
    # The listeners stay in the caller's network when this process enters the network of the pod.
    listeners = {socket.create_server(("127.0.0.1", port)): port for port in ports}
    if ctypes.CDLL(None).setns(os.open(pod["network"], os.O_RDONLY), 0):
        sys.exit("cannot enter the network of the pod")
    while readable := select.select(listeners, [], [], 600)[0]:
        threading.Thread(target=relay, args=(readable[0].accept()[0], listeners[readable[0]]), daemon=True).start()


def main(kubectl, folder, *arguments):
    def pod(name):
        return json.loads(Path(folder, f"{name}.json").read_text())

    match arguments:
        case ["exec", name, "--", *command] | ["exec", "-i", name, "--", *command]:
            if arguments[1] != "-i":
                os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
            command = pod(name)["enter"] + command
            os.execvpe(command[0], command, pod(name)["environment"])
        case ["port-forward", name, *ports]:
            forward_ports(pod(name), map(int, ports))
        case _:
            os.execv(kubectl, [kubectl, *arguments])


if __name__ == "__main__":
    main(*sys.argv[1:])
