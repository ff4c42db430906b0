import ConclaveCore
import ConclaveSimulator
import ConclaveWire

/// A connection that its client has given up, although the server cannot know that yet. One more write arrives on it
/// after the client has resumed its session elsewhere, and has therefore concluded that the write was lost.
struct StaleConnection {
    static let rule = "no request is performed after its client has moved"
    /// No other connection uses this request number, so a server cannot take another write's result for this one's.
    private static let xid = Int32.max - 1

    let link: Link
    private var replies: FrameDecoder
    /// When the write is sent; `nil` until the client has moved, and the distant future once it is sent.
    private var writesAt: Instant?
    /// The leader at the time of the move. Its successor's first moment is the worst time for the write, and so ends
    /// the wait.
    private var leader: Int?

    init(_ link: Link, replies: FrameDecoder) { (self.link, self.replies) = (link, replies) }

    mutating func moved(_ world: inout World) {
        guard writesAt == nil else { return }
        (writesAt, leader) = (world.now.advanced(byMilliseconds: world.random.between(0...3_000)), world.view.leader)
    }

    mutating func tick(_ world: inout World) {
        guard let due = writesAt, due < .distantFuture, world.now >= due || world.view.leader ?? leader != leader
        else { return }
        writesAt = .distantFuture
        let create = CreateRequest(
            operation: .create, path: NodePath("/late-\(world.moment())"), data: [], acl: .open, flags: 0,
            timeToLiveMilliseconds: 0)
        var writer = ByteWriter()
        writer.writeRequestFrame(xid: Self.xid, .create(create))
        world.note("the late write for \(create.path) arrives on \(link)")
        world.send(writer.bytes, on: link)
    }

    /// - Returns: whether the late write has been answered.
    mutating func received(_ bytes: Span<UInt8>, _ world: inout World) -> Bool {
        replies.append(bytes)
        // The client's current connection checks that a server's frames can be decoded.
        while let frame = try? replies.nextFrame() {
            var reader = ByteReader(replies.buffer, in: frame)
            guard let header = try? ReplyHeader(from: &reader), header.xid == Self.xid else { continue }
            if header.error == .ok { world.fail(Self.rule, "the late write on \(link) has created its node") }
            return true
        }
        return false
    }
}
