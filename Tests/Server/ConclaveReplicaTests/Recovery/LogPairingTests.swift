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

    @Test("The logs can move anywhere and back, and every earlier configuration is refused with their place")
    mutating func moves() throws {
        var before = "/data"
        try server.write("a")
        for (place, name) in [("/one", "b"), ("/two", "c"), ("/one", "d"), ("/data", "e")] {
            moveLogs(to: place)
            #expect(try server.write(name, logs: place).before.contains("a"))
            let error = #expect(throws: StorageError.self) { try server.open(logs: before) }
            #expect(error?.code == .layout && error?.description.contains(place) == true, "\(place)")
            let recorded = try LiveDataReader.recordedLogDirectory(of: "/data", on: server.disk)
            #expect(recorded == (place == "/data" ? nil : place))
            before = place
        }
    }

    @Test("A move that leaves out the newest log is refused")
    mutating func incompleteMove() throws {
        for name in ["a", "b"] { try server.write(name) }
        server.disk.lose(server.logs[1])
        moveLogs(to: "/logs")
        #expect(#expect(throws: StorageError.self) { try server.open(logs: "/logs") }?.code == .missing)
    }

    @Test("A recovery without the volume of the logs is refused until the operator accepts their loss")
    mutating func unmounted() throws {
        try server.write("a", logs: "/logs")
        try server.disk.record(.recover)
        try server.write("b", logs: "/logs")
        server.lose(under: "/logs/")
        try server.disk.record(.recover)
        let error = #expect(throws: StorageError.self) { try server.open(logs: "/logs") }
        #expect(error?.description.contains("Mount the volume") == true)
        try server.disk.record(.acceptLoss)
        #expect(try server.write("c", logs: "/logs").before == ["a"])
    }

    @Test(
        "The logs of another data directory are refused, whatever the decision",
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

    @Test("A reader of the folder that the logs have left fails instead of finding nothing new")
    mutating func reader() throws {
        try server.write("a")
        moveLogs(to: "/logs")
        try server.write("b", logs: "/logs")
        var files = LiveDataReader(dataDirectory: "/data", logDirectory: "/data", disk: server.disk)
        #expect(throws: StorageError.self) { try files.open() }
    }
}
