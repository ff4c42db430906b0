"""TLS between the clients and the servers of a comparison. The servers reach each other without it."""

import os
import subprocess


class Certificate:
    """A self-signed certificate for 127.0.0.1, with the settings that use it."""

    def __init__(self, folder: str) -> None:
        self.trusted, self.identity = os.path.join(folder, "trusted.pem"), os.path.join(folder, "identity.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=server", "-days", "2",
                        "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost", "-keyout", self.identity,
                        "-out", self.trusted], check=True, capture_output=True)
        with open(self.trusted) as certificate, open(self.identity, "a") as identity:
            identity.write(certificate.read())

    def server_settings(self, port: int) -> dict[str, str]:
        return {"secureClientPort": str(port), "secureClientPortAddress": "127.0.0.1", "ssl.clientAuth": "none",
                "ssl.keyStore.location": self.identity, "ssl.trustStore.location": self.trusted,
                "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory"}

    @property
    def recipe_load_options(self) -> list[str]:
        return ["--trust", self.trusted]

    @property
    def java_options(self) -> list[str]:
        return ["-Dzookeeper.client.secure=true", "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
                f"-Dzookeeper.ssl.trustStore.location={self.trusted}"]
