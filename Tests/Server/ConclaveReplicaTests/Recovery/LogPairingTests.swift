import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import TestLanes
import Testing

@Suite(.aside) struct LogPairingTests {
    private var server = StandaloneStarts()

    private mutating func moveLogs(to directory: String) {
        for path in server.logs {
            let bytes = server.disk.contents(of: path) ?? []
            server.disk.lose(path)
            server.disk.put(bytes, at: directory + "/version-2/" + (path.split(separator: "/").last ?? ""))
        }
    }

    @Test("Logs can move to another directory, and a start with the previous directory fails and names the new one")
    mutating func moves() throws {
        var before = "/data"
        try server.write("a")
        for (place, name) in [("/one", "b"), ("/two", "c"), ("/one", "d"), ("/data", "e")] {
            moveLogs(to: place)
            #expect(try server.write(name, logs: place).before.contains("a"))
            let error = #expect(throws: StorageError.self) { try server.open(logs: before) }
            #expect(error?.code == .layout && error?.description.contains(place) == true, "\(place)")
            let recorded = try LiveDataReader.recordedDirectories(in: "/data", on: server.disk)?.logs
            #expect(recorded == (place == "/data" ? nil : place))
            before = place
        }
    }

    @Test("A start is refused if the logs were moved to a new directory without the newest log")
    mutating func incompleteMove() throws {
        for name in ["a", "b"] { try server.write(name) }
        server.disk.lose(server.logs[1])
        moveLogs(to: "/logs")
        #expect(#expect(throws: StorageError.self) { try server.open(logs: "/logs") }?.code == .missing)
    }

    @Test("A recovery without the log volume is refused unless the operator has known of its loss")
    mutating func unmounted() throws {
        try server.write("a", logs: "/logs")
        try server.disk.record(.recover)
        try server.write("b", logs: "/logs")
        try server.disk.recover(logs: "/logs")
        server.lose(under: "/logs/")
        let error = #expect(throws: StorageError.self) { try server.open(logs: "/logs") }
        #expect(error?.description.contains("Mount the volume") == true)
        try server.disk.recover(logs: "/logs")
        #expect(try server.write("c", logs: "/logs").before == ["a"])
    }

    @Test(
        "A start with the logs of another data directory is refused, whatever the operator has decided",
        arguments: [nil, Decision.recover, .acceptLoss])
    mutating func foreignLogs(decision: Decision?) throws {
        try server.write("a", logs: "/logs")
        var other = server
        other.disk = SimulatedDisk()
        try other.write("b", logs: "/logs")
        for (path, bytes) in other.files where path.hasPrefix("/logs/") { server.disk.put(bytes ?? [], at: path) }
        if let decision { try server.disk.record(decision) }
        let error = #expect(throws: StorageError.self) { try server.open(logs: "/logs") }
        #expect(error?.description.contains("belong to another data directory") == true)
    }

    @Test("A live data reader fails if the logs have moved out of its directory, instead of finding nothing new")
    mutating func reader() throws {
        try server.write("a")
        moveLogs(to: "/logs")
        try server.write("b", logs: "/logs")
        var files = LiveDataReader(dataDirectory: "/data", logDirectory: "/data", disk: server.disk)
        #expect(throws: StorageError.self) { try files.open() }
    }
}
