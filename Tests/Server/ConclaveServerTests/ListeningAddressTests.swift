import ConclaveConsensus
import ConclaveCore
import ConclaveSystem
import Foundation
import TestLanes
import Testing

@testable import ConclaveServer

/// Where a server listens.
@Suite("Listening addresses", .live)
struct ListeningAddressTests {
    @Test("A server that listens on a host name accepts connections at every address of that name")
    func name() async throws {
        let directory = try TemporaryDirectory(prefix: "conclave-address")
        defer { directory.remove() }
        var configuration = ServerConfiguration.temporary(dataDirectory: directory.path)
        configuration.clientAddress = "localhost"
        let server = try await ZooKeeperServer.start(configuration)
        let addresses = try Resolver.resolve(host: "localhost", port: UInt16(server.port))
        for address in addresses {
            let socket = try Socket.stream(address.family)
            defer { socket.close() }
            if try socket.connect(to: address) == .inProgress {
                try PeerSocket.wait(socket, for: 4)  // POLLOUT
                try socket.finishConnecting()
            }
        }
        #expect(!addresses.isEmpty)
        await server.stop()
    }

    @Test("A failure to listen distinguishes an address that the machine lacks from a port that is in use")
    func missing() throws {
        func failure(_ host: String, _ port: Int) -> ZooKeeperError? {
            var configuration = ServerConfiguration(dataDirectory: "/nowhere", clientPort: port)
            configuration.clientAddress = host
            return #expect(throws: ZooKeeperError.self) { try Sockets(configuration).close() }
        }
        // Reserved for documentation: no machine has it.
        #expect(failure("192.0.2.1", 0)?.isAddressMissing == true)
        // An empty host name fails without a name lookup.
        #expect(failure("", 0)?.isAddressMissing == true)
        let me = EnsembleMember(
            id: ServerID(rawValue: 1), addresses: [.init(host: "192.0.2.1", quorumPort: 2888, electionPort: 3888)])
        var member = ServerConfiguration(dataDirectory: "/nowhere", clientPort: 0)
        member.ensemble = EnsembleSettings(configuration: try .init(members: [me]), myID: me.id)
        let own = #expect(throws: ZooKeeperError.self) { try Sockets(member).close() }
        #expect(own?.isAddressMissing == true && own?.message.contains("quorumListenOnAllIPs=true") == true)
        let taken = try Socket.listen(on: .loopback(port: 0))
        defer { taken.close() }
        let used = failure("127.0.0.1", Int(try #require(taken.localAddress).port))
        #expect(used?.isAddressMissing == false && used?.message.contains("is in use") == true)
    }

    #if os(Linux)
    @Test("A failed start frees its ports, even while a new child process still shares the sockets")
    func sharedSockets() async throws {
        let ports = try LocalMember.Ports()
        let sockets = try ports.listen()
        let copies = (sockets.clients + sockets.peers.map(\.socket)).map {
            fcntl($0.descriptor.rawValue, F_DUPFD_CLOEXEC, 0)
        }
        defer { for copy in copies { close(copy) } }
        try #require(!copies.contains(-1))
        await #expect(throws: ZooKeeperError.self) {
            try await ZooKeeperServer.start(.temporary(dataDirectory: "/dev/null/data"), .init(sockets: sockets))
        }
        #expect(throws: Never.self) { try ports.listen().close() }
    }

    @Test("A start that fails after some listeners are running frees all its ports and its data directory")
    func lateFailure() async throws {
        let (ports, directory) = (try LocalMember.Ports(), try TemporaryDirectory(prefix: "conclave-address"))
        defer { directory.remove() }
        let me = EnsembleMember(id: 1, addresses: [.init(host: "127.0.0.1", quorumPort: 2888, electionPort: 3888)])
        var configuration = ServerConfiguration.temporary(dataDirectory: directory.path)
        configuration.ensemble = EnsembleSettings(configuration: try .init(members: [me]), myID: me.id)
        // The event loop cannot watch this file, because epoll(7) refuses it.
        let unusable = Socket(FileDescriptor(rawValue: open("/dev/null", O_RDONLY | O_CLOEXEC)))
        let sockets = Sockets(
            clients: try ports.clients.listen(), peers: [(.quorum, try ports.quorum.listen()), (.election, unusable)])
        let error = await #expect(throws: ZooKeeperError.self) {
            try await ZooKeeperServer.start(configuration, .init(sockets: sockets))
        }
        #expect((error?.underlying as? SystemError)?.errno.rawValue == EPERM)
        try await ZooKeeperServer.start(configuration, .init(sockets: ports.listen())).stop()
    }
    #endif

    @Test(
        "A member whose host names resolve to the same address listens there only once",
        arguments: [["127.0.0.1", "localhost"], ["0.0.0.0", "localhost"]])
    func sameAddress(hosts: [String]) throws {
        let ports = try (0..<2).map { _ in try ReservedPort() }
        for port in ports { port.lend() }
        defer { withExtendedLifetime(ports) {} }
        let me = EnsembleMember(
            id: ServerID(rawValue: 1),
            addresses: hosts.map {
                .init(host: $0, quorumPort: Int(ports[0].number), electionPort: Int(ports[1].number))
            })
        var configuration = ServerConfiguration(dataDirectory: "/nowhere", clientPort: 0)
        configuration.ensemble = EnsembleSettings(configuration: try .init(members: [me]), myID: me.id)
        let sockets = try Sockets(configuration)
        defer { sockets.close() }
        let found = sockets.peerAddresses
        #expect(Set(found).count == found.count && Set(found.map(\.port)) == Set(ports.map(\.number)))
        #expect(found.contains { $0.isAny } == hosts.contains("0.0.0.0"))
    }

    @Test("A member warns if its own host name resolves only to a loopback address")
    func ownNameAtLoopback() throws {
        func warnings(_ hosts: [String], _ addresses: [SocketAddress]) throws -> [String] {
            let members = hosts.enumerated().map { number, host in
                EnsembleMember(
                    id: ServerID(rawValue: Int64(number + 1)),
                    addresses: [.init(host: host, quorumPort: 2888, electionPort: 3888)])
            }
            var configuration = ServerConfiguration(dataDirectory: "/nowhere", clientPort: 0)
            configuration.ensemble = EnsembleSettings(configuration: try .init(members: members), myID: members[0].id)
            return EnsembleStarter.warnings(configuration, listeningAt: addresses)
        }
        let (near, far) = (SocketAddress.ipv4(127, 0, 1, 1, port: 2888), SocketAddress.ipv4(10, 0, 0, 1, port: 2888))
        let text = "server.1: zk1 resolves to 127.0.1.1, where servers of other machines cannot connect"
        #expect(try warnings(["zk1", "zk2"], [near]) == [text + "; quorumListenOnAllIPs=true lets them"])
        #expect(try warnings(["zk1", "zk2"], [near, far]) == [] && warnings(["zk1"], [near]) == [])
        #expect(try warnings(["localhost", "zk2"], [near]) == [])
    }

    @Test("An ensemble member retries its start while its address is missing, and a standalone server does not")
    func patience() async throws {
        var configuration = ServerConfiguration(dataDirectory: "/nowhere", clientPort: 0)
        configuration.clientAddress = "192.0.2.1"
        let isAlone = EnsembleStarter.waits(for: .init(.badConfiguration, underlying: missingAddress), configuration, 0)
        #expect(!isAlone)
        var settings = EnsembleSettings(configuration: try .init(members: []))
        settings.addressTries = 2
        configuration.ensemble = settings
        let error = ZooKeeperError(.badConfiguration, underlying: missingAddress)
        #expect((0...2).map { EnsembleStarter.waits(for: error, configuration, $0) } == [true, true, false])
        #expect(!EnsembleStarter.waits(for: .init(.badConfiguration), configuration, 0))
        configuration.ensemble?.addressTries = 0
        #expect(EnsembleStarter.waits(for: error, configuration, 1_000_000))
    }

    private var missingAddress: SystemError { SystemError("bind", errno: .addressNotAvailable) }
}
