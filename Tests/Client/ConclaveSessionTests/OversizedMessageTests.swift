import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

/// Requests and answers that are too long for one side: each fails by itself.
@Suite struct OversizedMessageTests {
    static func set(_ bytes: Int, at path: NodePath = "/a") -> ClientRequest {
        .setData(path: path, data: [UInt8](repeating: 7, count: bytes), version: -1)
    }

    static func reason(_ action: SessionAction?) -> String? {
        guard case .complete(_, .failed(let failure)) = action, failure.isTooLong else { return nil }
        #expect(failure.code == .badArguments || failure.code == .authenticationFailed)
        #expect(!failure.wasSent)
        return failure.reason
    }

    @Test("A request that the server refuses as too large fails with its size and the limit, and others succeed")
    func refusedByServer() throws {
        for (request, text) in [
            (Self.set(200_000), "200,022"), (.multi([Self.set(100_000), Self.set(100_000)]), "200,063"),
        ] {
            var talk = try Conversation()
            talk.establish()
            let before = try talk.submit(.sync(path: "/"))
            try talk.submit(request)
            let after = try talk.submit(.sync(path: "/"))
            let frames = talk.frames()
            talk.reply(1, .path("/"), to: .sync)
            talk.refuse(2, SizeRefusal(bytes: frames.map(\.count).max() ?? 0, limit: 100_000))
            talk.reply(3, .path("/"), to: .sync)
            let actions = talk.actions()
            #expect(actions.first == .complete(before, .reply(.path("/"))))
            let reason = "the request has \(text) bytes, but the server's limit is 100,000 (jute.maxbuffer)"
            #expect(Self.reason(actions[1]) == reason)
            #expect(actions.last == .complete(after, .reply(.path("/"))))
            #expect(actions.count == 3)
        }
    }

    @Test("A refusal because the resulting transaction is too large names the transaction limit in its message")
    func longTransaction() throws {
        var talk = try Conversation()
        talk.establish()
        try talk.submit(Self.set(200_000))
        talk.refuse(1, SizeRefusal(bytes: 250_000, limit: 220_000))
        let reason =
            "the transaction would have 250,000 bytes, but the servers' limit is 220,000 (jute.maxbuffer.extrasize)"
        #expect(Self.reason(talk.actions().first) == reason)
    }

    @Test("A badArguments reply without a size and a limit is passed on as an ordinary refusal")
    func otherReason() throws {
        var talk = try Conversation()
        talk.establish()
        let id = try talk.submit(Self.set(1))
        talk.refuse(1, .badArguments)
        #expect(talk.actions() == [.complete(id, .refused(.badArguments))])
    }

    @Test("A write refused as too large neither extends the hold window nor postpones the next ping")
    func holdNotProven() throws {
        var talk = try Conversation()
        talk.establish()
        let validUntil = talk.machine.validUntil
        talk.time += 1_000
        try talk.submit(Self.set(200_000))
        _ = talk.requests()
        talk.refuse(1, SizeRefusal(bytes: 200_113, limit: 100_000))
        #expect(talk.machine.validUntil == validUntil)
        talk.pass(1_000)
        #expect(talk.requests().map(\.request) == [.ping])
    }

    @Test(
        "An oversized reply fails only its own request, with its size and the limit, however it is split",
        arguments: [1, 7, 100, 100_000])
    func longAnswer(pieceBytes: Int) throws {
        var talk = try Conversation("a:1", { $0.maximumAnswerBytes = 1_000 })
        talk.establish()
        try talk.submit(.getData(path: "/long", watch: false))
        let next = try talk.submit(.sync(path: "/"))
        var bytes = Conversation.replyFrame(1, .data([UInt8](repeating: 1, count: 2_000), .sample), to: .getData)
        bytes += Conversation.replyFrame(2, .path("/"), to: .sync)
        while !bytes.isEmpty {
            talk.receive(Array(bytes.prefix(pieceBytes)))
            bytes.removeFirst(min(pieceBytes, bytes.count))
        }
        let actions = talk.actions()
        let reason = "the answer has 2,088 bytes, this client accepts at most 1,000 (maximumAnswerBytes)"
        #expect(Self.reason(actions.first) == reason)
        #expect(actions.dropFirst() == [.complete(next, .reply(.path("/")))])
    }

    @Test("A reply of exactly maximumAnswerBytes is accepted, and a reply one byte longer is refused")
    func atTheLimit() throws {
        for (limit, isTaken) in [(89, true), (88, false)] {
            var talk = try Conversation("a:1", { $0.maximumAnswerBytes = limit })
            talk.establish()
            let id = try talk.submit(.getData(path: "/a", watch: false))
            talk.reply(1, .data([1], .sample), to: .getData)
            let actions = talk.actions()
            #expect((actions == [.complete(id, .reply(.data([1], .sample)))]) == isTaken)
            #expect((Self.reason(actions.first) == nil) == isTaken)
        }
    }

    @Test("The watch set by a request whose reply is too large is removed from the server")
    func longAnswerWithWatch() throws {
        var talk = try Conversation("a:1", { $0.maximumAnswerBytes = 1_000 })
        talk.establish()
        _ = try talk.watch(.children, "/long")
        _ = talk.requests()
        talk.reply(1, .children([String](repeating: "name", count: 500), .sample), to: .getChildren2)
        #expect(Self.reason(talk.actions().first) != nil)
        #expect(talk.requests().map(\.request) == [.removeWatches(path: "/long", type: 1)])
        #expect(talk.machine.watcherCount == 0)
    }

    @Test("An oversized watch event drops the connection")
    func longNonsense() throws {
        var talk = try Conversation("a:1", { $0.maximumAnswerBytes = 1_000 })
        talk.establish()
        talk.event(.created, "/" + String(repeating: "x", count: 1_000))
        #expect(talk.machine.status == .suspended)
    }

    @Test("A credential that the server refuses as too large fails authentication with its size and the limit")
    func credential() throws {
        var talk = try Conversation()
        talk.establish()
        let credential = SessionCredential(scheme: "x", secret: [UInt8](repeating: 1, count: 2_000))
        _ = try talk.machine.authenticate(credential, now: talk.now)
        talk.refuse(ReservedXid.auth, SizeRefusal(bytes: 2_021, limit: 1_024))
        let reason = "the request has 2,021 bytes, but the server's limit is 1,024 (jute.maxbuffer)"
        #expect(Self.reason(talk.actions().first) == reason)
        #expect(talk.machine.end == SessionEnd(.authenticationFailed, reason: reason))
    }

    @Test("A credential above the client's frame limit is refused at once and never sent")
    func ownCredential() throws {
        var talk = try Conversation("a:1", { $0.maximumFrameBytes = 100 })
        talk.establish()
        for (bytes, isTaken) in [(79, true), (80, false)] {
            let credential = SessionCredential(scheme: "x", secret: [UInt8](repeating: 1, count: bytes))
            #expect(((try? talk.machine.authenticate(credential, now: talk.now)) != nil) == isTaken)
            #expect(talk.requests().count == (isTaken ? 1 : 0))
        }
    }

    // MARK: Watches after a reconnection

    @Test("A refused oversized setWatches is resent in smaller batches, and later reconnections use that size")
    func rearming() throws {
        var talk = try Conversation()
        talk.establish()
        let tail = String(repeating: "x", count: 1_000)
        for number in 0..<200 { _ = try talk.arm(number % 2 == 0 ? .data : .recursive, "/\(number)-" + tail) }
        _ = try talk.arm(.data, "/dropped-" + tail)
        talk.time += 1_000
        talk.reconnect()
        talk.accept()
        let armed = talk.play(limitBytes: 10_000)
        #expect(armed.paths.count == 201 && Set(armed.paths).count == 201)
        #expect(armed.refused > 0)
        #expect(talk.machine.status == .reconnected)
        talk.event(.dataChanged, "/0-" + tail)
        #expect(talk.actions().fired.count == 1)
        talk.reconnect()
        talk.accept()
        let again = talk.play(limitBytes: 10_000)
        #expect(again.refused == 0)
        #expect(Set(again.paths).count == 200)
    }

    @Test("Resending a refused setWatches omits dropped watches, and ends a watch whose path alone is too large")
    func rearmingWithout() throws {
        var talk = try Conversation()
        talk.establish()
        let dropped = try talk.arm(.data, "/dropped")
        let tooLong = try talk.arm(.data, "/" + String(repeating: "x", count: 1_000))
        _ = try talk.arm(.data, "/kept")
        talk.reconnect()
        talk.accept()
        #expect(talk.requests().count == 1)
        _ = talk.actions()
        talk.machine.drop(dropped, now: talk.now)
        _ = talk.requests()
        talk.refuse(ReservedXid.setWatches, SizeRefusal(bytes: 1_060, limit: 1_000))
        #expect(talk.actions() == [.endWatch(tooLong, .badArguments)])
        let watches = SetWatches(relativeZxid: Zxid(rawValue: 1), data: ["/kept"])
        #expect(talk.requests().map(\.request) == [.setWatches(watches)])
    }

    @Test("The setWatches batch size is halved each time the server closes the connection on it")
    func rearmingSilently() throws {
        var talk = try Conversation()
        talk.establish()
        let tail = String(repeating: "x", count: 1_000)
        for number in 0..<200 { _ = try talk.arm(.data, "/\(number)-" + tail) }
        for longest in [131_072, 65_536, 32_768] {
            talk.reconnect()
            talk.accept()
            let lengths = talk.frames().map(\.count)
            #expect(lengths.allSatisfy { $0 <= longest })
            #expect(lengths.contains { $0 > longest / 2 })
        }
    }

    // MARK: Servers that do not say so

    @Test("After servers twice close the connection on a request, the client refuses that size but no smaller one")
    func closedTwice() throws {
        var talk = try Conversation()
        talk.establish()
        for _ in 0..<2 {
            let id = try talk.submit(Self.set(300_000))
            _ = talk.requests()
            talk.time += 1
            talk.lose()
            guard case .complete(id, .failed(let failure))? = talk.actions().completions.first else {
                return #expect(Bool(false))
            }
            #expect(failure.code == .connectionLoss && failure.wasSent)
            #expect(failure.reason.contains("300,022 bytes") && failure.reason.contains("jute.maxbuffer"))
            talk.reopen()
        }
        for isConnected in [true, false] {
            let failure = #expect(throws: RequestFailure.self) { try talk.submit(Self.set(300_000)) }
            #expect(failure?.code == .badArguments && failure?.isTooLong == true)
            #expect(failure?.reason.contains("jute.maxbuffer") == true)
            #expect(talk.requests().isEmpty)
            try talk.submit(Self.set(299_999))
            if isConnected { talk.lose() }
        }
    }

    @Test("Connections that the client itself drops are no evidence of a request size limit")
    func ownLoss() throws {
        var talk = try Conversation()
        talk.establish()
        for _ in 0..<4 {
            try talk.submit(Self.set(300_000))
            talk.pass(6_000)
            #expect(talk.machine.status == .suspended)
            talk.reopen()
        }
        try talk.submit(Self.set(300_000))
    }
}

extension Conversation {
    /// Sends the machine the answer that refuses a request for its length.
    mutating func refuse(_ xid: Int32, _ refusal: SizeRefusal) {
        var writer = ByteWriter()
        let start = writer.openReplyFrame(xid: xid, zxid: Zxid(rawValue: 1), error: .badArguments)
        refusal.encode(into: &writer)
        writer.closeLength(at: start)
        receive(writer.bytes)
    }

    static func replyFrame(_ xid: Int32, _ body: ReplyBody, to operation: OperationCode) -> [UInt8] {
        var writer = ByteWriter()
        let start = writer.openReplyFrame(xid: xid, zxid: Zxid(rawValue: 1))
        body.encode(for: operation, into: &writer)
        writer.closeLength(at: start)
        return writer.bytes
    }

    /// Gets the next connection after a loss, with nothing left over.
    mutating func reopen() {
        openConnection()
        accept()
        _ = actions()
        _ = requests()
    }

    /// The frames that are to be sent, without their lengths.
    mutating func frames() -> [[UInt8]] {
        var bytes: [UInt8] = []
        machine.takeOutput(into: &bytes)
        var reader = ByteReader(bytes)
        var frames: [[UInt8]] = []
        while let frame = try? reader.readBuffer() { frames.append(frame) }
        return frames
    }

    /// Plays a server that takes lists of watches up to a length and refuses longer ones, until none comes any more.
    /// - Returns: what it has armed, and how many it has refused.
    mutating func play(limitBytes: Int) -> (paths: [NodePath], refused: Int) {
        var paths: [NodePath] = []
        var refused = 0
        while true {
            let frames = frames()
            if frames.isEmpty { return (paths, refused) }
            for frame in frames {
                if frame.count > limitBytes {
                    refused += 1
                    refuse(ReservedXid.setWatches, SizeRefusal(bytes: frame.count, limit: limitBytes))
                    continue
                }
                var reader = ByteReader(frame)
                guard let header = try? RequestHeader(from: &reader),
                    case .setWatches(let watches)? = try? ClientRequest.decode(header.operation, from: &reader)
                else { continue }
                paths += watches.data + watches.persistentRecursive
                reply(ReservedXid.setWatches, to: .setWatches)
            }
        }
    }
}
