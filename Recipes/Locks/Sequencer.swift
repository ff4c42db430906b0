public import ConclaveClient
public import ConclaveCore

/// A proof of a hold that other processes can verify for themselves, like Chubby's sequencer.
///
/// ```swift
/// let text = grant.sequencer.description  // send this along
///
/// // The receiver.
/// guard let sequencer = Sequencer(text) else { return }
/// let isHeld = try await sequencer.isValid(using: ensemble)
/// let change = WriteOperation.setData("/orders/last", Array("4711".utf8))
/// try await ensemble.session.transaction(
///     sequencer.checks(using: ensemble) + [change])
/// ```
///
/// A holder sends ``description`` along with its requests; the receiver asks the ensemble whether the hold lasts
/// (``isValid(using:)``), or makes its own writes to the ensemble depend on it (``checks(using:)``). A receiver that
/// only compares tokens needs no ensemble: see ``FenceGuard``.
///
/// - **Shape**: `<mode> <token> <version or -> <path of the node>`, such as
///   `exclusive 4294967301 - /shop/locks/orders/_c_…-lock-0000000007`; the path starts at the ensemble's root, so the
///   holder and the receiver may have different chroots. The `Codable` conformance uses the same text.
public struct Sequencer: Hashable, Sendable {
    /// The path of the holder's node, from the ensemble's root.
    public let node: String
    /// The hold's fencing token.
    public let token: FencingToken
    /// Whether the lock is held exclusively or shared.
    public let mode: LockGrant.Mode
    /// The parent's version that identifies this hold of a first-come lock, where all holders use the same node name.
    /// It is `nil` for other locks.
    let parentVersion: Int32?

    init(node: String, token: FencingToken, mode: LockGrant.Mode, parentVersion: Int32?) {
        self.node = node
        self.token = token
        self.mode = mode
        self.parentVersion = parentVersion
    }

    /// The path of the lock, from the ensemble's root.
    public var path: String { NodePath(node).parent?.text ?? "/" }

    /// Returns whether the holder's node still exists, after a sync with the ensemble's leader.
    ///
    /// The result can be out of date immediately. For a guarantee, use ``checks(using:)`` or compare tokens.
    ///
    /// - Throws: `badArguments` if the client's chroot does not contain the node; otherwise the error of a failed
    ///   request.
    /// - Cost: 2 requests.
    public func isValid(using client: any SessionSource) async throws(ZooKeeperError) -> Bool {
        let path = try path(for: client.session)
        let stat = try await client.ask { client throws(ZooKeeperError) in
            try await client.sync(path)
            return try await client.exists(path)
        }
        guard let stat else { return false }
        return parentVersion == nil || FencingToken(stat.czxid) == token
    }

    /// Returns checks that make a transaction fail unless the lock is still held. Put them before your own operations
    /// in the transaction.
    ///
    /// If a check fails, the transaction throws `noNode` or `badVersion` with the path of the lock or of its node.
    public func checks(using client: any SessionSource) throws(ZooKeeperError) -> [WriteOperation] {
        let path = try path(for: client.session)
        guard let parentVersion, let parent = NodePath(path).parent else { return [.check(path)] }
        return [.check(path), .check(parent.text, version: parentVersion)]
    }

    private func path(for client: ZooKeeperClient) throws(ZooKeeperError) -> String {
        let chroot = client.chroot
        if chroot.isEmpty || chroot == "/" { return node }
        guard node.hasPrefix(chroot + "/") else {
            throw ZooKeeperError(.badArguments, path: node, message: "the node is outside of the client's chroot")
        }
        return String(node.dropFirst(chroot.count))
    }
}

extension Sequencer: LosslessStringConvertible {
    /// Parses a sequencer from the text form that ``description`` returns.
    public init?(_ description: String) {
        let words = description.split(separator: " ", maxSplits: 3, omittingEmptySubsequences: false)
        guard words.count == 4, let token = FencingToken(String(words[1])), words[3].hasPrefix("/") else { return nil }
        switch words[0] {
        case "exclusive": mode = .exclusive
        case "shared": mode = .shared
        default: return nil
        }
        if words[2] == "-" {
            parentVersion = nil
        } else {
            guard let version = Int32(words[2]) else { return nil }
            parentVersion = version
        }
        self.token = token
        node = String(words[3])
    }

    /// The text form of the sequencer, which a holder sends with its requests.
    public var description: String {
        let version = parentVersion.map { String($0) } ?? "-"
        return "\(mode == .exclusive ? "exclusive" : "shared") \(token) \(version) \(node)"
    }
}

extension Sequencer: Codable {
    /// Decodes a sequencer from its text form.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let sequencer = Sequencer(text) else {
            throw Swift.DecodingError.dataCorruptedError(in: container, debugDescription: "not a valid sequencer")
        }
        self = sequencer
    }

    /// Encodes the sequencer as its text form.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

extension Hold {
    /// One sequencer for each of the hold's nodes.
    var sequencers: [Sequencer] {
        addDependent()
        let version: Int32? = if case .underVersion(let version) = removal { version } else { nil }
        let chroot = client.chroot == "/" ? "" : client.chroot
        return nodes.map { node in
            Sequencer(
                node: chroot + node.path, token: token, mode: shares(node) ? .shared : .exclusive,
                parentVersion: version)
        }
    }
}
