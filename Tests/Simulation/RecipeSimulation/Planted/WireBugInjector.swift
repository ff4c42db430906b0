import ConclaveCore
import ConclaveWire
import Recipes

/// Sits between a client and its servers and rewrites requests or replies, to reproduce the effect of a bug in a
/// recipe.
///
/// The product has no switch for bugs, so only what it receives and sends can be changed.
struct WireBugInjector: Sendable {
    /// A request as the client meant it and as the server got it.
    private struct PendingRequest: Sendable {
        let xid: Int32
        let meant: ClientRequest
        let sent: ClientRequest
    }

    private let bug: RecipeBug
    private var questions = FrameDecoder()
    private var answers = FrameDecoder()
    private var isIntroduced = false
    private var sawConnectResponse = false
    private var asked = RingBuffer<PendingRequest>()

    // The following fields hold what the meddler remembers of the session. Its dictionaries are only used for lookups.
    private var session = SessionID.none
    /// The nodes that this session has made.
    private var made: Set<String> = []
    /// The paths of writes that were never answered.
    private var doubtful: Set<String> = []
    private var contenders: [String: [String]] = [:]
    /// Maps each path that is watched as a substitute to the path that the client wanted to watch.
    private var stoodInFor: [String: String] = [:]
    private var lastClaim: [UInt8] = []
    private var lastSynced = ""
    private var hasHeard = false
    private var newestAnswer = Zxid.zero
    /// Whether a runner's node has been deleted since the client last checked the `done` record.
    private var wasWoken = false

    /// Returns `nil` for bugs that are not implemented on the wire.
    init?(_ bug: RecipeBug) {
        guard bug.isOnTheWire else { return nil }
        self.bug = bug
    }

    mutating func opened() {
        // The requests of the previous connection that are still pending will never be answered.
        while let lost = asked.popFirst() { doubtful.formUnion(Self.changed(by: lost.meant)) }
        questions = FrameDecoder()
        answers = FrameDecoder()
        (isIntroduced, sawConnectResponse) = (false, false)
    }

    // MARK: To the server

    mutating func sent(_ bytes: [UInt8]) -> [UInt8] {
        questions.append(bytes.span)
        var writer = ByteWriter()
        while let frame = try? questions.nextFrame() {
            var reader = ByteReader(questions.buffer, in: frame)
            guard isIntroduced, let header = try? RequestHeader(from: &reader),
                let request = try? ClientRequest.decode(header.operation, from: &reader)
            else {
                isIntroduced = true
                let start = writer.openLength()
                for byte in questions.buffer[frame] { writer.writeByte(byte) }
                writer.closeLength(at: start)
                continue
            }
            let changed = changed(request)
            if header.xid > 0 { asked.append(PendingRequest(xid: header.xid, meant: request, sent: changed)) }
            writer.writeRequestFrame(xid: header.xid, changed)
        }
        return writer.bytes
    }

    /// A harmless request that replaces a suppressed one. The answer to the suppressed request is forged.
    private static var nothing: ClientRequest { .exists(path: .root, watch: false) }

    private mutating func changed(_ request: ClientRequest) -> ClientRequest {
        switch (bug, request) {
        case (.watchesFirst, .exists(let path, watch: true)), (.watchesFirst, .watchEarly(let path)):
            guard !made.contains(path.text), let first = contenders[RecipeHistory.parent(of: path.text)]?.first else {
                return request
            }
            stoodInFor[first] = path.text
            return .exists(path: NodePath(first), watch: true)
        case (.announcesAheadOfWrite, .multi(var parts)):
            // The leader keeps a barrier that is already there, and this one leaves out the unanswered write.
            guard case .create(var receipt)? = parts.first, receipt.data == EarlyRelease.receiptData,
                asked.contains(where: { $0.sent.operation == .setData })
            else { return request }
            receipt.data = EarlyRelease.receiptData(barrier: newestAnswer)
            parts[0] = .create(receipt)
            return .multi(parts)
        case (.announcesOutOfTurn, .delete(let path, _)):
            // A contender that was not first in its last listing, and has had no event since, is still waiting.
            let queue = contenders[RecipeHistory.parent(of: path.text)] ?? []
            guard !hasHeard, queue.dropFirst().contains(path.text), !made.contains(queue[0]) else { return request }
            let receipt = NodePath(path.text + "-released")
            let create = CreateRequest(
                operation: .create, path: receipt, data: EarlyRelease.receiptData, acl: .open, flags: 1)
            return .multi([.create(create), .delete(path: receipt, version: -1), request])
        case (.writesBlindly, .setData(let path, let data, _)), (.abortsBlindly, .setData(let path, let data, _)):
            return .setData(path: path, data: data, version: -1)
        case (.takesWakingForDone, .exists(let path, watch: false)) where path.text.hasSuffix("/done"):
            return exchange(&wasWoken, with: false)
                ? .exists(path: NodePath(SessionWorkload.beatPath), watch: false) : request
        case (.listsWithoutWatch, .getChildren2(let path, _, _)): return .getChildren2(path: path, watch: false)
        case (.readsWithoutWatch, .getData(let path, _)): return .getData(path: path, watch: false)
        case (.cleansOnce, .delete(let path, _)): return doubtful.contains(path.text) ? Self.nothing : request
        case (.leavesCancelled, .sync(let path)):
            lastSynced = path.text
            return request
        case (.leavesCancelled, .delete(let path, _)):
            return RecipeHistory.parent(of: path.text) == lastSynced ? Self.nothing : request
        case (.leavesCancelled, .getChildren2): return request
        case (.leavesCancelled, _):
            lastSynced = ""
            return request
        case (.takesLockOfOthers, .multi(let parts)):
            for case .setData(_, let data?, _) in parts { lastClaim = data }
            return request
        case (.leavesContainer, .create): return changedPart(request)
        case (_, .multi(let parts)): return .multi(parts.map(changedPart))
        default: return request
        }
    }

    private func changedPart(_ part: ClientRequest) -> ClientRequest {
        switch (bug, part) {
        case (.leavesContainer, .create(let create))
        where RecipeHistory.name(of: create.path.text) == RecipeHistory.pinName:
            Self.elsewhere(create)
        case (.dropsLastReport, .create(let create)): Self.elsewhere(create)
        case (.writesBlindly, .setData(let path, let data, _)), (.claimsBlindly, .setData(let path, let data, _)):
            .setData(path: path, data: data, version: -1)
        case (.removesByName, .check(let path, _)), (.votesLate, .check(let path, _)): .check(path: path, version: -1)
        case (.claimsBlindly, .check(_, -1)): .check(path: .root, version: -1)
        case (.assignsWithoutTerm, .check): .check(path: .root, version: -1)
        case (.finishesBlindly, .delete(let path, _)):
            path.text.contains("/claims/") ? .check(path: .root, version: -1) : .delete(path: path, version: -1)
        default: part
        }
    }

    /// Redirects a create to another path, so that it succeeds without making the intended node.
    private static func elsewhere(_ create: CreateRequest) -> ClientRequest {
        var create = create
        (create.path, create.flags) = ("/out/elsewhere-", CreateMode.persistentSequential.flags)
        return .create(create)
    }

    private static func changed(by request: ClientRequest) -> Set<String> {
        switch request {
        case .create(let create): [create.path.text]
        case .delete(let path, _), .setData(let path, _, _): [path.text]
        case .multi(let parts): parts.reduce(into: []) { $0.formUnion(changed(by: $1)) }
        default: []
        }
    }

    // MARK: To the client

    mutating func received(_ bytes: [UInt8]) -> [UInt8] {
        answers.append(bytes.span)
        var writer = ByteWriter()
        while let frame = try? answers.nextFrame() {
            var reader = ByteReader(answers.buffer, in: frame)
            guard sawConnectResponse else {
                sawConnectResponse = true
                guard var greeting = try? ConnectResponse(from: &reader) else { continue }
                session = greeting.session
                if bug == .overstaysWindow { greeting.timeoutMilliseconds *= 3 }
                writer.writeConnectFrame(greeting)
                continue
            }
            guard let header = try? ReplyHeader(from: &reader) else { continue }
            if header.xid == ReservedXid.notification {
                if let event = try? WatcherEvent(from: &reader) { tell(event, header.zxid, &writer) }
                continue
            }
            guard header.xid > 0, let asked = asked.popFirst() else {
                let start = writer.openReplyFrame(xid: header.xid, zxid: header.zxid, error: header.error)
                while let byte = try? reader.readByte() { writer.writeByte(byte) }
                writer.closeLength(at: start)
                continue
            }
            var (error, body) = (header.error, ReplyBody.none)
            if error == .ok { body = (try? .decode(for: asked.sent.operation, from: &reader)) ?? .none }
            newestAnswer = max(newestAnswer, header.zxid)
            learn(asked, body)
            change(&body, &error, asked)
            let start = writer.openReplyFrame(xid: header.xid, zxid: header.zxid, error: error)
            if error == .ok { body.encode(for: asked.meant.operation, into: &writer) }
            writer.closeLength(at: start)
        }
        return writer.bytes
    }

    private mutating func tell(_ event: WatcherEvent, _ zxid: Zxid, _ writer: inout ByteWriter) {
        hasHeard = true
        if event.path.text.contains("/runners/") { wasWoken = true }
        if bug == .sleepsOn { return }
        if bug == .forgesReceipt, event.type == WatchEvent.Kind.deleted.rawValue {
            let receipt = NodePath(event.path.text + "-released")
            writer.writeEventFrame(type: WatchEvent.Kind.created.rawValue, path: receipt, zxid: zxid)
        }
        let path = stoodInFor.removeValue(forKey: event.path.text).map { NodePath($0) } ?? event.path
        writer.writeEventFrame(type: event.type, path: path, zxid: zxid)
    }

    private mutating func learn(_ asked: PendingRequest, _ body: ReplyBody) {
        switch (asked.sent, body) {
        case (_, .created(let path, _)), (.create, .path(let path)): made.insert(path)
        case (_, .multi(let results)): for case .created(let path, _) in results { made.insert(path) }
        case (.getChildren2(let path, _, _), .children(let names, _)):
            let sorted = names.compactMap(ContenderName.init).sorted()
            contenders[path.text] = sorted.map { NodePath.text(of: $0.text, below: path.text) }
        default: break
        }
    }

    private mutating func change(_ body: inout ReplyBody, _ error: inout ZooKeeperError.Code, _ asked: PendingRequest) {
        if asked.meant != asked.sent, asked.sent == Self.nothing {
            if case .sync(let path) = asked.meant { body = .path(path.text) } else { body = .none }
            return
        }
        switch (asked.meant, body) {
        // The client treats `nodeExists` as an answer from the leader.
        case (.create, _) where bug == .countsRefusals && error == .invalidACL: error = .nodeExists
        case (.delete, .multi(let results)):
            if case .failed? = results.last { error = .noNode }
            body = .none
        case (.delete, _) where bug == .ignoresLostHold && error == .noNode: error = .ok
        case (.multi, .multi(let results)) where bug == .repeatsLastNumber: body = .multi(results.map(Self.lowered))
        case (.getChildren2(let path, _, _), .children(let names, let stat)):
            body = .children(names.filter { isSeen($0, below: path.text) } + doubles(below: path.text), stat)
            hasHeard = false
        case (.exists(let path, _), .stat(var stat)), (.watchEarly(let path), .stat(var stat)):
            if takesForMissing(path.text) { return error = .noNode }
            if bug == .countsItselfTwice { stat.numChildren += 1 }
            if bug == .takesLockOfOthers { stat.ephemeralOwner = session }
            body = .stat(stat)
        case (.getData(let path, _), .data(let data, var stat)):
            if takesForMissing(path.text) { return error = .noNode }
            if bug == .countsItselfTwice { stat.numChildren += 1 }
            body = .data(bug == .takesLockOfOthers && !lastClaim.isEmpty ? lastClaim : data.map(misread), stat)
        case (.multiRead, .multi(let results)) where bug == .looksAtOneLock:
            body = .multi(
                results.enumerated().map { place, result in
                    guard place > 0, case .children(let names) = result else { return result }
                    return .children(names.filter { name in made.contains { $0.hasSuffix("/" + name) } })
                })
        default: break
        }
    }

    /// Lowers a sequence number near the maximum, so that the client does not notice that the numbers are running out.
    private static func lowered(_ result: MultiResult) -> MultiResult {
        guard case .created(let path, let stat) = result, let number = ContenderName(path)?.sequence, number > 2_000_000
        else { return result }
        return .created(path: "\(path.dropLast(10))\(number - 2_000_000)", stat: stat)
    }

    /// Returns the record with its `done` or `timeout` number increased by 500.
    private func misread(_ data: [UInt8]) -> [UInt8] {
        guard bug == .forgetsMissedTimes || bug == .waitsForCoordinator else { return data }
        let key = bug == .forgetsMissedTimes ? #""done":"# : #""timeout":"#
        guard let start = data.firstRange(of: Array(key.utf8))?.upperBound else { return data }
        let digits = data[start...].prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        var changed = data
        changed.replaceSubrange(
            digits.indices, with: "\((Int(String(decoding: digits, as: UTF8.self)) ?? 0) + 500)".utf8)
        return changed
    }

    private func isSeen(_ name: String, below parent: String) -> Bool {
        let path = NodePath.text(of: name, below: parent)
        switch bug {
        case .readsPastWriters: return made.contains(path) || !name.contains("__WRIT__")
        case .keepsOldTerm: return name != HandOver.recordName
        case .forgetsDelay: return HoldMarker(name) == nil
        case .takesEventForGrant: return !hasHeard || made.contains(path)
        case .repeatsUnasked: return !doubtful.contains { $0.hasPrefix(parent) && path.hasPrefix($0) }
        default: return true
        }
    }

    private func doubles(below parent: String) -> [String] {
        guard bug == .countsItselfTwice else { return [] }
        return made.filter { RecipeHistory.parent(of: $0) == parent }.map { RecipeHistory.name(of: $0) + "x" }.sorted()
    }

    /// Whether to report an existing node as missing.
    private mutating func takesForMissing(_ path: String) -> Bool {
        switch bug {
        case .repeatsUnasked: return doubtful.remove(path) != nil
        case .looksOnce:
            return path.hasSuffix("/done")
                && made.contains { $0.hasPrefix(Once.runnersPath(RecipeHistory.parent(of: path))) }
        case .takesLossForAbsence:
            // Do this once after each lost connection.
            defer { doubtful = [] }
            return !doubtful.isEmpty
        default: return false
        }
    }
}
