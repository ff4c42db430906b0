import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import TestLanes
import Testing

@testable import ConclaveAdmin

@Suite(.aside) struct ConsoleSearchTests {
    @Test(
        "Paging through a ranking lists every entry once and in order, whatever the input order",
        arguments: [false, true])
    func pages(isDescending: Bool) {
        for count in 0...22 {
            for stride in [1, 7, 22] {
                let values = (0..<count).map { $0 * stride % 23 }
                var (listed, after) = ([Int](), SortKey?.none)
                repeat {
                    var ranking = Ranking<Int>(isDescending: isDescending, after: after, limit: 3)
                    for value in values {
                        let text: [UInt8] = [[], [1], [1, 0], [0xFF]][value % 8 / 2]
                        ranking.add(SortKey(number: Int64(value / 8 - 1), text: text[...], id: Int64(value % 2)), value)
                    }
                    let page = ranking.finish()
                    #expect(page.skipped == listed.count && (count == 0 || !page.values.isEmpty))
                    listed += page.values
                    after = page.next.flatMap { SortKey(cursor: $0.cursor) }
                } while after != nil && listed.count <= count
                #expect(listed == values.sorted { isDescending ? $0 > $1 : $0 < $1 })
            }
        }
    }

    @Test("A malformed page cursor is refused", arguments: ["", "1", "x.1", "1.2.100", "1.2.g"])
    func cursors(text: String) { #expect(SortKey(cursor: text) == nil) }

    @Test("A case-insensitive text pattern matches exactly the texts that a naive search finds")
    func patterns() {
        let word = { (number: Int) in String(number, radix: 2).utf8.dropFirst().map { $0 + 0x31 } }
        for wanted in (1..<32).map(word) {
            let pattern = TextPattern(wanted.map { $0 - 0x20 })
            for text in (1..<256).map(word) {
                let occurs = (0...text.count).contains { text[$0...].starts(with: wanted) }
                #expect(pattern.occurs(in: text[...]) == occurs)
            }
        }
    }

    @Test("A line of cons output with an IPv6 address is parsed and round-trips, and a truncated line is rejected")
    func contacts() throws {
        let line = Array(" /[::1]:5000[1](queued=0,recved=3,sent=3,sid=0xff00000000000001,lop=PING,est=7,to=4000)".utf8)
        var contact = try #require(SessionConnection(line: line[...]))
        #expect(contact.line == " /[::1]:5000[1](sid=0xff00000000000001,est=7,to=4000,recved=3)\n")
        (contact.watches, contact.idleMilliseconds) = (2, 9)
        #expect(SessionConnection(line: Array(contact.line.utf8).dropLast()) == contact)
        #expect(line.indices.allSatisfy { SessionConnection(line: line[..<$0]) == nil })
    }

    /// A letter for each server: up, down, unknown, or an observer that is up.
    @Test(
        "The servers that a quorum cannot afford to lose are computed from votes, weights and groups",
        arguments: [
            ("uuu", 0, "", "safe"), ("uud", 0, "", "12"), ("uudoo", 0, "", "12"), ("uu", 0, "", "12"),
            ("uuuud", 0, "", "safe"), ("uu?", 0, "", ""), ("uu?dd", 0, "", "123"), ("uuu", 3, "311", "1"),
            ("uuudd", 5, "11100", "safe"), ("uuduuduud", 3, "", "safe"), ("uuuuudddu", 3, "", "45"),
        ])
    func margin(states: String, groupSize: Int, weights: String, expected: String) throws {
        let ids = (1...states.count).map { ServerID(rawValue: Int64($0)) }
        let those = { (letters: String) in Set(zip(ids, states).filter { letters.contains($1) }.map(\.0)) }
        let starts = groupSize == 0 ? [] : Array(stride(from: 0, to: ids.count, by: groupSize))
        let configuration = try EnsembleConfiguration(
            members: zip(ids, states).map {
                try EnsembleMember(id: $0, specification: "h\($0):1:2:\($1 == "o" ? "observer" : "participant")")
            },
            groups: starts.map { .init(id: Int64($0), members: Array(ids[$0...].prefix(groupSize))) },
            weights: zip(ids, weights).map { .init(server: $0, weight: Int64($1.wholeNumberValue ?? 0)) })
        let margin = QuorumMargin(configuration, serving: those("uo"), unknown: those("?"))
        let critical = margin.critical.map { "\($0)" }.joined()
        #expect(critical + (margin.isSafe ? "safe" : "") == expected)
    }
}
