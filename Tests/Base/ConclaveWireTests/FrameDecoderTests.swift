import ConclaveCore
import ConclaveWire
import Testing

struct FrameDecoderTests {
    @Test("The frame decoder accepts a frame at its size limit and refuses a frame one byte longer")
    func limit() throws {
        var decoder = FrameDecoder(maximumBytes: 10)
        decoder.append(([0, 0, 0, 10] + [UInt8](repeating: 7, count: 10)).span)
        #expect(try decoder.nextFrame() == 4..<14)
        decoder.append([0, 0, 0, 11].span)
        #expect(throws: FramingError.tooLong(11)) { try decoder.nextFrame() }
        #expect(throws: FramingError.tooLong(11)) { try decoder.nextFrame() }
    }

    @Test("The frame decoder's default size limit is 1,048,575 bytes, as in Apache ZooKeeper")
    func defaultLimit() throws {
        var decoder = FrameDecoder()
        decoder.append([0x00, 0x0F, 0xFF, 0xFF].span)
        #expect(try decoder.nextFrame() == nil)
        decoder = FrameDecoder()
        decoder.append([0x00, 0x10, 0x00, 0x00].span)
        #expect(throws: FramingError.tooLong(1_048_576)) { try decoder.nextFrame() }
    }

    @Test("The frame decoder refuses a negative length and a four-letter word, and keeps the word's bytes")
    func badLengths() throws {
        var decoder = FrameDecoder()
        decoder.append([0xFF, 0xFF, 0xFF, 0xFF].span)
        #expect(throws: FramingError.negativeLength(-1)) { try decoder.nextFrame() }
        var word = FrameDecoder()
        word.append(Array("ruok".utf8).span)
        #expect(throws: FramingError.self) { try word.nextFrame() }
        #expect(word.buffer.prefix(4) == Array("ruok".utf8)[...])
    }

    @Test("The frame decoder returns an empty frame and the frame that follows it")
    func empty() throws {
        var decoder = FrameDecoder()
        decoder.append([0, 0, 0, 0, 0, 0, 0, 1, 9].span)
        #expect(try decoder.nextFrame() == 4..<4)
        #expect(try decoder.nextFrame() == 8..<9)
        #expect(try decoder.nextFrame() == nil)
    }

    @Test("The frame decoder returns no frame for empty input or an incomplete length prefix")
    func incomplete() throws {
        var decoder = FrameDecoder()
        #expect(try decoder.nextFrame() == nil)
        decoder.append([0, 0, 0].span)
        #expect(try decoder.nextFrame() == nil)
        #expect(decoder.pendingBytes == 3)
        let nothing: [UInt8] = []
        decoder.append(nothing.span)
        #expect(try decoder.nextFrame() == nil)
    }

    @Test("The frame decoder reassembles frames that arrive in pieces of random size", arguments: 1...20)
    func pieces(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var stream: [UInt8] = []
        var frames: [[UInt8]] = []
        for _ in 0..<200 {
            let frame = (0..<Int.random(in: 0...90, using: &random)).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }
            frames.append(frame)
            stream += written { $0.writeBuffer(frame) }
        }
        var decoder = FrameDecoder(maximumBytes: 100)
        var found: [[UInt8]] = []
        var sent = 0
        while sent < stream.count {
            let count = min(Int.random(in: 1...400, using: &random), stream.count - sent)
            decoder.append(Array(stream[sent..<(sent + count)]).span)
            sent += count
            // Sometimes frames are left lying: back-pressure.
            var left = Bool.random(using: &random) ? Int.max : 2
            while left > 0, let range = try decoder.nextFrame() {
                found.append(Array(decoder.buffer[range]))
                left -= 1
            }
        }
        while let range = try decoder.nextFrame() { found.append(Array(decoder.buffer[range])) }
        #expect(found == frames)
        #expect(decoder.pendingBytes == 0)
    }

    @Test("The frame decoder discards consumed frames, so its buffer stays small over a long stream")
    func bounded() throws {
        var decoder = FrameDecoder()
        let frame = written { $0.writeBuffer([UInt8](repeating: 1, count: 996)) }
        let piece = frame + frame + Array(frame[..<500])
        let rest = Array(frame[500...])
        for _ in 0..<2_000 {
            decoder.append(piece.span)
            while try decoder.nextFrame() != nil {}
            #expect(decoder.pendingBytes == 500)
            decoder.append(rest.span)
            while try decoder.nextFrame() != nil {}
            #expect(decoder.buffer.count <= 2 * (piece.count + rest.count))
        }
        #expect(decoder.pendingBytes == 0)
    }

    @Test("The frame decoder shrinks its buffer at the next append after a large frame")
    func roomGivenBack() throws {
        var decoder = FrameDecoder()
        decoder.append(written { $0.writeBuffer([UInt8](repeating: 1, count: 1_000_000)) }.span)
        #expect(try decoder.nextFrame() != nil)
        decoder.append([0, 0].span)
        #expect(decoder.buffer.capacity <= FrameDecoder.retainedBytes)
        #expect(decoder.pendingBytes == 2)
    }

    @Test("releaseLongBuffer frees a long frame once it is read, and keeps the start of the next frame")
    func longRoomGivenBack() throws {
        var decoder = FrameDecoder(maximumBytes: 3_000_000)
        let next = written { $0.writeBuffer([7, 8, 9]) }
        let first = written { $0.writeBuffer([UInt8](repeating: 1, count: 2_000_000)) } + next[..<6]
        let rest = Array(next[6...])
        decoder.append(first.span)
        decoder.releaseLongBuffer()
        #expect(try decoder.nextFrame()?.count == 2_000_000)
        decoder.releaseLongBuffer()
        #expect(decoder.buffer.capacity < 1_000)
        #expect(try decoder.nextFrame() == nil)
        decoder.append(rest.span)
        let frame = try #require(try decoder.nextFrame())
        #expect(Array(decoder.buffer[frame]) == [7, 8, 9])
    }

    @Test("The frame decoder reserves no memory for a large frame of which only the length has arrived")
    func noRoomForPromises() throws {
        var decoder = FrameDecoder()
        decoder.append([0x00, 0x0F, 0xFF, 0xFF].span)
        #expect(try decoder.nextFrame() == nil)
        #expect(decoder.buffer.capacity < 1_000)
    }

    /// What a decoder hands out next: a frame, or the first bytes of one that is too long; `nil` if more must come.
    private func take(_ decoder: inout FrameDecoder) throws -> [UInt8]? {
        do {
            return try decoder.nextFrame().map { Array(decoder.buffer[$0]) }
        } catch {
            #expect(error == .tooLong(100))
            return decoder.skipFrame(keeping: 8).map { Array(decoder.buffer[$0]) }
        }
    }

    @Test(
        "skipFrame discards an oversized frame that arrives in pieces, and keeps only its first bytes",
        arguments: [1, 3, 7, 50])
    func passedOver(pieceBytes: Int) throws {
        var decoder = FrameDecoder(maximumBytes: 10)
        let long = [UInt8](1...100)
        let stream = written {
            $0.writeBuffer([1, 2, 3])
            $0.writeBuffer(long)
            $0.writeBuffer([4, 5])
        }
        var found: [[UInt8]] = []
        for start in stride(from: 0, to: stream.count, by: pieceBytes) {
            decoder.append(Array(stream[start..<min(start + pieceBytes, stream.count)]).span)
            while let next = try take(&decoder) { found.append(next) }
            #expect(decoder.buffer.count <= 2 * max(pieceBytes, 12))
        }
        #expect(found == [[1, 2, 3], Array(long[..<8]), [4, 5]])
        #expect(decoder.pendingBytes == 0 && decoder.skippedBytes == 0)
    }

    @Test("skipFrame does not discard a frame that is within the size limit")
    func notPassedOver() throws {
        var decoder = FrameDecoder(maximumBytes: 10)
        #expect(decoder.skipFrame(keeping: 0) == nil)
        decoder.append(written { $0.writeBuffer([1, 2, 3]) }.span)
        #expect(decoder.skipFrame(keeping: 1) == nil)
        #expect(try decoder.nextFrame() == 4..<7)
    }
}
