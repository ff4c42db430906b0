import ConclaveCore
import ConclaveSystem
import Testing

@testable import ConclaveTransport

@Suite("The remembered addresses of host names")
struct KnownAddressesTests {
    private let old = SocketAddress.loopback(port: 1)
    private let new = SocketAddress.loopback(port: 2)

    private func time(_ milliseconds: Int64) -> Instant { Instant.start.advanced(byMilliseconds: milliseconds) }

    @Test("A failed lookup keeps a name's addresses, and a successful lookup replaces them")
    func replacement() {
        var known = KnownAddresses()
        for (found, expected) in [([], []), ([old], [old]), ([], [old]), ([new], [new])] {
            _ = known.beginLookup(of: "a", now: time(0))
            known.lookupEnded(of: "a", with: found, afterMilliseconds: 1)
            #expect(known.addresses(of: "a") == expected)
        }
    }

    @Test("A lookup has a deadline only if the name has cached addresses, and a short one while lookups are slow")
    func deadlines() {
        var known = KnownAddresses()
        #expect(known.beginLookup(of: "a", now: time(0)) == nil)
        known.lookupEnded(of: "a", with: [old], afterMilliseconds: 1)
        #expect(known.beginLookup(of: "a", now: time(1_000)) == time(1_500))
        known.lookupTimedOut(of: "a")
        #expect(known.beginLookup(of: "a", now: time(2_000)) == time(2_050))
        known.lookupEnded(of: "a", with: [], afterMilliseconds: 10_000)
        #expect(known.beginLookup(of: "a", now: time(12_000)) == time(12_050))
        known.lookupEnded(of: "a", with: [old], afterMilliseconds: 100)
        #expect(known.beginLookup(of: "a", now: time(13_000)) == time(13_500))
        #expect(known.wasAsked(for: "a", withinMilliseconds: 1_000, now: time(13_999)))
        #expect(!known.wasAsked(for: "a", withinMilliseconds: 1_000, now: time(14_000)))
    }

    @Test("One name beyond the limit evicts the name that was looked up least recently")
    func limit() {
        var known = KnownAddresses()
        for number in 0..<KnownAddresses.limit {
            _ = known.beginLookup(of: "\(number)", now: time(0))
            known.lookupEnded(of: "\(number)", with: [old], afterMilliseconds: 1)
        }
        _ = known.beginLookup(of: "0", now: time(1))
        #expect(known.addresses(of: "1") == [old])
        _ = known.beginLookup(of: "another", now: time(2))
        #expect(["0", "1", "2"].map(known.addresses) == [[old], [], [old]])
    }
}
