import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// Payloads are not copied one by one, and must still be what was sent, for as long as they are kept.
struct SharedPayloadTests {
    private static let people: [[Identity]?] = [
        nil, [], [Identity(scheme: "ip", id: "10.0.0.1")], [Identity(scheme: "ip", id: "10.0.0.2")],
        [Identity(scheme: "digest", id: String(repeating: "a", count: 2_000))],
    ]

    private func packets(_ random: inout SeededRandom) -> [QuorumPacket] {
        (0..<200).map { number in
            let kind: QuorumPacket.Kind = [.proposal, .proposal, .proposal, .inform, .commit, .request][
                Int.random(in: 0..<6, using: &random)]
            let length = [-1, 0, 1, 100, 100, 100, 100, 5_000, 40_000][Int.random(in: 0..<9, using: &random)]
            let hasPeople = kind == .request || Int.random(in: 0..<10, using: &random) == 0
            return QuorumPacket(
                kind, zxid: Zxid(epoch: 1, counter: UInt32(number)),
                data: length < 0 ? nil : [UInt8](repeating: UInt8(number), count: length),
                identities: hasPeople ? Self.people[Int.random(in: Self.people.indices, using: &random)] : nil)
        }
    }

    @Test(
        "Decoded quorum packets keep their contents while the decoder receives and decodes more bytes",
        arguments: 0..<20)
    func kept(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        let sent = packets(&random)
        var stream = sent.flatMap(\.bytes)[...]
        var (decoder, taken) = (QuorumPacketDecoder(), [QuorumPacket]())
        while !stream.isEmpty {
            let piece = Array(stream.prefix(Int.random(in: 1...[50, 3_000, 200_000][seed % 3], using: &random) + 200))
            stream = stream.dropFirst(piece.count)
            decoder.feed(piece)
            // A learner stops in the middle of a run when its step is used up.
            for _ in 0..<Int.random(in: 0..<4, using: &random) {
                if let packet = try decoder.next() { taken.append(packet) }
            }
        }
        while let packet = try decoder.next() { taken.append(packet) }
        #expect(taken.map(\.bytes) == sent.map(\.bytes))
    }

    @Test("Consecutive proposals share one payload buffer of bounded size")
    func sharing() throws {
        let packet = QuorumPacket(.proposal, data: [UInt8](repeating: 7, count: 1_004))
        var decoder = QuorumPacketDecoder()
        decoder.feed((0..<100).flatMap { _ in packet.bytes })
        var sizes: [Int] = []
        while let payload = try decoder.next()?.payload { sizes.append(payload.buffer.count / packet.bytes.count) }
        #expect(sizes == Array(repeating: 32, count: 96) + [4, 4, 4, 4])
    }

    @Test(
        "A proposal's payload retains neither other kinds of packets nor the decoder's spare capacity",
        arguments: [0, 1_000])
    func amplification(commits: Int) throws {
        let commit = QuorumPacket(.commit, zxid: .zero).bytes
        var decoder = QuorumPacketDecoder()
        decoder.feed((0..<3_000).flatMap { _ in commit })
        while try decoder.next() != nil {}
        decoder.feed(QuorumPacket(.proposal, data: [1, 2, 3]).bytes + (0..<commits).flatMap { _ in commit })
        let payload = try #require(try decoder.next()?.payload)
        #expect(payload.bytes == [1, 2, 3])
        #expect(payload.buffer.capacity < 100)
    }

    @Test("A malformed packet after a proposal throws only once the proposal has been returned")
    func malformedInRun() throws {
        var decoder = QuorumPacketDecoder(maximumBytes: 10)
        let good = QuorumPacket(.proposal, data: [1])
        decoder.feed(good.bytes + QuorumPacket(.proposal, data: [UInt8](repeating: 0, count: 11)).bytes)
        #expect(try decoder.next() == good)
        #expect(throws: QuorumPacketError.badLength(11)) { try decoder.next() }
    }
}
