import CSQLite
import Foundation
import Recipes
import RecipesTesting
import Testing

/// A connection to a real SQLite file, with a pause point before and after each statement.
private actor Database {
    struct Failure: Error { let message: String }

    private var handle: OpaquePointer?
    private let servers: TestEnsemble

    init(_ path: String, pausingIn servers: TestEnsemble) throws {
        self.servers = servers
        var handle: OpaquePointer?
        guard sqlite3_open(path, &handle) == SQLITE_OK else { throw Failure(message: "cannot open \(path)") }
        self.handle = handle
    }

    func close() { sqlite3_close(handle.take()) }

    /// Runs one statement, and returns the first column of its first row.
    @discardableResult
    func run(_ text: String) async throws -> Int64? {
        let label = String(text.prefix(30))
        try await servers.pausePoint("before " + label)
        let value = try execute(text)
        try await servers.pausePoint("after " + label)
        return value
    }

    private func execute(_ text: String) throws -> Int64? {
        var statement: OpaquePointer?
        sqlite3_prepare_v2(handle, text, -1, &statement, nil)
        defer { sqlite3_finalize(statement) }
        switch sqlite3_step(statement) {
        case SQLITE_ROW: return sqlite3_column_int64(statement, 0)
        case SQLITE_DONE: return nil
        default: throw Failure(message: String(cString: sqlite3_errmsg(handle)))
        }
    }
}

@Suite("A user's test with a real database", .serialized)
struct SQLiteTests {
    /// Runs a service that makes deposits under a lock, and returns how many deposits the balance lacks.
    private func lostDeposits(isFenced: Bool, seed: Int) async throws -> Int64? {
        let file = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID()).sqlite")
        defer { try? FileManager.default.removeItem(at: file) }
        return try await withTestEnsemble { servers in
            let database = try Database(file.path, pausingIn: servers)
            try await database.run("PRAGMA synchronous = OFF")
            try await database.run("CREATE TABLE account AS SELECT 0 AS balance, 0 AS deposits, 0 AS token")
            try await servers.run(replicas: 3, faults: 10, seed: seed, patience: .seconds(60), log: { _ in }) {
                ensemble in
                let lock = DistributedLock(ensemble, at: "/locks/account")
                while true {
                    do {
                        try await lock.withLock { try await deposit(with: $0.token, isFenced: isFenced, in: database) }
                    } catch let error as ZooKeeperError where error.code == .holdLost {
                        // The replica was frozen, and takes the lock again.
                    }
                }
            }
            #expect(try await database.run("SELECT deposits FROM account") != 0)
            let lost = try await database.run("SELECT deposits - balance FROM account")
            await database.close()
            return lost
        }
    }

    private func deposit(with token: FencingToken, isFenced: Bool, in database: Database) async throws {
        try await database.run("UPDATE account SET token = \(token.rawValue) WHERE token <= \(token.rawValue)")
        let balance = try #require(try await database.run("SELECT balance FROM account"))
        let fence = isFenced ? " WHERE token = \(token.rawValue)" : ""
        try await database.run("UPDATE account SET balance = \(balance + 1), deposits = deposits + 1" + fence)
    }

    @Test("One of ten seeds finds a write to SQLite that lacks its fence")
    func unfenced() async throws {
        for seed in 1...10 where try await lostDeposits(isFenced: false, seed: seed) != 0 { return }
        Issue.record("no seed has lost a deposit")
    }

    @Test("Fenced writes to SQLite lose no deposit", arguments: 1...3)
    func fenced(seed: Int) async throws { #expect(try await lostDeposits(isFenced: true, seed: seed) == 0) }
}
