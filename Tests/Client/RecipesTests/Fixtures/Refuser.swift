import ConclaveCore
import ConclaveWire
import Synchronization
import WireFixtures

/// Makes a ``Relay`` refuse one request of a client, and all later requests of the same kind. The server receives a
/// harmless request instead, and the client receives an error.
final class Refuser: Sendable {
    fileprivate struct State {
        var questions = FrameDecoder()
        var answers = FrameDecoder()
        var isIntroduced = false
        var isGreeted = false
        /// How many requests to let through before; `nil`: all.
        var place: Int?
        var kind: String?
        var asked = 0
        var refused: Set<Int32> = []
        var refusals = 0
    }

    private let code: ZooKeeperError.Code
    private let state = Mutex(State())

    init(with code: ZooKeeperError.Code) { self.code = code }

    /// Begins to count: the request at this place is refused.
    func refuse(at place: Int) {
        state.withLock { state in
            state.place = place
            (state.kind, state.asked, state.refusals) = (nil, 0, 0)
        }
    }

    /// Refuses every request for a persistent watch.
    func refusePersistentWatches() { state.withLock { ($0.place, $0.kind) = (-1, "addWatch") } }

    var refusals: Int { state.withLock { $0.refusals } }

    /// Lets everything through again.
    ///
    /// - Returns: how many requests were refused, and which; 0 if there were not so many.
    func stop() -> (refusals: Int, kind: String?) {
        state.withLock { state in
            state.place = nil
            return (state.refusals, state.kind)
        }
    }

    // MARK: From the relay

    func toServer(_ bytes: [UInt8]) -> [UInt8] {
        state.withLock { state in
            Self.pass(Self.frames(&state.questions, bytes)) { frame in
                guard state.isIntroduced else {
                    state.isIntroduced = true
                    return nil
                }
                var reader = ByteReader(frame)
                guard let header = try? RequestHeader(from: &reader), header.xid > 0,
                    let request = try? ClientRequest.decode(header.operation, from: &reader),
                    state.isRefused(request)
                else { return nil }
                state.refused.insert(header.xid)
                var writer = ByteWriter()
                writer.writeRequestFrame(xid: header.xid, .exists(path: .root, watch: false))
                return writer.bytes
            }
        }
    }

    func toClient(_ bytes: [UInt8]) -> [UInt8] {
        state.withLock { state in
            Self.pass(Self.frames(&state.answers, bytes)) { frame in
                guard state.isGreeted else {
                    state.isGreeted = true
                    return nil
                }
                var reader = ByteReader(frame)
                guard let header = try? ReplyHeader(from: &reader), state.refused.remove(header.xid) != nil else {
                    return nil
                }
                var writer = ByteWriter()
                writer.writeReplyFrame(xid: header.xid, zxid: header.zxid, error: code)
                return writer.bytes
            }
        }
    }

    static func frames(_ decoder: inout FrameDecoder, _ bytes: [UInt8]) -> [[UInt8]] {
        decoder.append(bytes.span)
        var frames: [[UInt8]] = []
        while let frame = try? decoder.nextFrame() { frames.append(Array(decoder.buffer[frame])) }
        return frames
    }

    /// The bytes of the frames, or of what is to come in their place.
    static func pass(_ frames: [[UInt8]], _ replace: ([UInt8]) -> [UInt8]?) -> [UInt8] {
        frames.flatMap { frame in
            replace(frame) ?? (0..<4).map { UInt8(truncatingIfNeeded: frame.count >> (24 - 8 * $0)) } + frame
        }
    }
}

extension Refuser.State {
    fileprivate mutating func isRefused(_ request: ClientRequest) -> Bool {
        guard let place else { return false }
        // Watch maintenance and closing the session are not part of the call under test.
        switch request {
        case .removeWatches, .closeSession, .setWatches: return false
        default: break
        }
        let kind = Self.kind(of: request)
        if asked == place { self.kind = kind }
        asked += 1
        guard kind == self.kind else { return false }
        refusals += 1
        return true
    }

    /// Describes a request without its ids and versions, so that a retry has the same description.
    private static func kind(of request: ClientRequest) -> String {
        func parent(_ path: NodePath) -> String { path.parent?.text ?? "/" }
        return switch request {
        case .create(let create) where create.operation == .createContainer: "make \(create.path.text)"
        case .create(let create): "create below \(parent(create.path))"
        case .delete(let path, _): "delete \(path.text)"
        case .setData(let path, _, _): "set below \(parent(path))"
        case .check(let path, _): "check below \(parent(path))"
        case .exists(let path, let watch): "\(watch ? "watch" : "exists") \(path.text)"
        case .getData(let path, _): "get \(path.text)"
        case .getChildren(let path, _), .getChildren2(let path, _, _): "list \(path.text)"
        case .addWatch: "addWatch"
        case .sync(let path): "sync \(path.text)"
        case .multi(let parts), .multiRead(let parts): parts.map(kind).joined(separator: ", ")
        default: "\(request)"
        }
    }
}
