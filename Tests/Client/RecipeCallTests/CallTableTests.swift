import Foundation
import TestLanes
import Testing
import VirtualTime

@Suite("The table of public recipe calls")
struct CallTableTests {
    private static let calls = Result { try PublicCall.ofRecipes() }
    private static let cellsAtOnce = 32
    private static let only = ProcessInfo.processInfo.environment["CALLS"] ?? "."

    /// Each row with its call.
    private static func entries() throws -> [(row: Row, call: PublicCall)] {
        let calls = Dictionary(grouping: try calls.get(), by: \.name)
        return Table.rows.compactMap { row in calls[row.name]?.first.map { (row, $0) } }
    }

    @Test("Every public asynchronous recipe call has a row in the call table, and every row matches a call")
    func complete() throws {
        let (calls, rows) = (try Self.calls.get().map(\.name), Set(Table.rows.map(\.name)))
        let (withoutRow, withoutCall) = (Set(calls).subtracting(rows).sorted(), rows.subtracting(calls).sorted())
        #expect(withoutRow.isEmpty)
        #expect(withoutCall.isEmpty)
        #expect(Set(calls).count == calls.count, "overloads that the table cannot tell apart")
        for (row, call) in try Self.entries() where row.exemption == nil {
            #expect(call.takesBody == (row.body != nil), "\(row.title): what becomes of its body?")
            #expect(call.takesBody == (row.record != nil), "\(row.title): what does it store after its body?")
            if call.hasTimeout, !row.isOnHandle {
                #expect(row.conduct.outage.errors.isEmpty, "\(row.title) must wait for as long as it is asked to")
            }
        }
        if ProcessInfo.processInfo.environment["CALLS"] != nil { print(try Self.counts()) }
    }

    private static func counts() throws -> String {
        let entries = try entries()
        var lines = ["\(try calls.get().count) calls in \(entries.count) rows, \(Situation.allCases.count) situations"]
        for situation in Situation.allCases {
            let reasons = entries.compactMap { $0.row.reason(against: situation, $0.call) }
            lines.append("\(situation.rawValue): \(entries.count - reasons.count) played")
            lines += Dictionary(grouping: reasons) { $0 }.sorted { $0.key < $1.key }
                .map { "    \($0.value.count) not: \($0.key)" }
        }
        return lines.joined(separator: "\n")
    }

    @Test(
        "A public recipe call behaves in every situation as its row in the call table specifies", .virtualOnly,
        arguments: Table.rows.filter { $0.exemption == nil && $0.title.contains(only) })
    func cells(row: Row) async throws {
        let call = try #require(try Self.calls.get().first { $0.name == row.name })
        let situations = Situation.allCases.filter { row.reason(against: $0, call) == nil }
        try await Venue.run { await Self.play(situations.filter { $0 != .closedRoot }.map { (row, $0) }, at: $0) }
        try await Venue.run(closingRoot: true) { await Self.play([(row, .closedRoot)], at: $0) }
    }

    @Test("Every public recipe call ends when it is cancelled in an outage, also with real sockets and threads", .live)
    func onSockets() async throws {
        let rows = try Self.entries().map(\.row).filter { $0.exemption == nil && $0.title.contains(Self.only) }
        try await Venue.run { await Self.play(rows.map { ($0, .cancelledInOutage) }, at: $0) }
    }

    private static func play(_ cells: [(row: Row, situation: Situation)], at venue: Venue) async {
        await withTaskGroup(of: Void.self) { group in
            for (number, cell) in cells.enumerated() {
                if number >= cellsAtOnce { await group.next() }
                group.addTask {
                    for deviation in await Script.deviations(of: cell.row, cell.situation, at: venue) {
                        Issue.record("\(cell.row.title) \(cell.situation.rawValue), \(deviation)")
                    }
                }
            }
        }
    }

    @Test("The source scanner finds public asynchronous calls in every form of declaration")
    func finding() {
        let source = """
            public struct Box<Item>: Sendable {
                public struct Items: AsyncSequence {
                    public struct AsyncIterator: AsyncIteratorProtocol {
                        public mutating func next() async -> Item? { nil }
                    }
                }
                public struct Orphans: AsyncSequence {}
                public var items: Items { Items() }
                public var events: AsyncStream<Int> { stream }
                public var size: Int {
                    get async throws { 0 }
                }
                public init(at path: String) async {}
                @discardableResult public static func open<R>(
                    as name: String, timeout: Duration? = .seconds(1),
                    _ body: (Int, Int) async -> R = { _, _ in }
                ) async throws(Failure) -> R {}
                public func later(_ body: () async -> Void) {}
                func hidden() async {}
            }
            public extension Box {
                func put(_ text: String) async {}
                func put(_ bytes: [UInt8]) async {}
            }
            public func run() async {}
            """
        let calls = PublicCall.found(in: [source])
        #expect(
            calls.map(\.name) == [
                "Box.items", "Box.events", "Box.size", "Box.init(at:)", "Box.open(as:timeout:_:)",
                "Box.put(_:) of String", "Box.put(_:) of [UInt8]", "run()", "Box.Orphans",
            ])
        for has in [\PublicCall.hasTimeout, \.takesName, \.takesBody] {
            #expect(calls.filter { $0[keyPath: has] }.map(\.name) == ["Box.open(as:timeout:_:)"])
        }
    }
}
