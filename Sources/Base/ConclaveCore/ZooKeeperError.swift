/// The error type of both clients and servers. It has a code, the affected path, a message and an optional underlying
/// error.
///
/// The code alone does not say whether a failed write has taken effect. Ask ``isOutcomeUnknown``.
public struct ZooKeeperError: Error, Sendable {
    /// An error code of the ZooKeeper protocol. Servers may send codes that have no name here.
    public struct Code: RawRepresentable, Hashable, Sendable {
        /// The number on the wire.
        public let rawValue: Int32

        /// Creates a code from its wire representation.
        @inlinable
        public init(rawValue: Int32) { self.rawValue = rawValue }
    }

    /// The code that identifies the kind of error.
    public let code: Code
    /// Whether the failed call sent a write that may have taken effect, whatever the code is.
    package private(set) var mayHaveWritten: Bool
    /// The path concerned, as the caller wrote it, or `nil` if there is none.
    public let path: String?
    /// A human-readable explanation.
    public let message: String
    /// The error that caused this one, if there was one.
    public let underlying: (any Error)?

    /// Creates an error. If `message` is `nil`, the code's standard explanation is used.
    public init(_ code: Code, path: String? = nil, message: String? = nil, underlying: (any Error)? = nil) {
        self.code = code
        self.path = path
        self.message = message ?? code.explanation
        self.underlying = underlying
        mayHaveWritten = (underlying as? ZooKeeperError)?.mayHaveWritten ?? false
    }

    /// Whether the operation may have taken effect although it threw.
    ///
    /// This is true for `connectionLoss`, `operationTimeout`, `requestTimeout` and `cancelled`. With any other code it
    /// is true if the call had sent a write whose reply is missing or unreadable, for example when the session ended
    /// or a recipe's timeout passed. It is also true for every error that a recipe raises after it has begun to run
    /// your closure, such as `holdLost`.
    public var isOutcomeUnknown: Bool {
        mayHaveWritten || code == .connectionLoss || code == .operationTimeout || code == .requestTimeout
            || code == .cancelled
    }

    /// Returns this error with an unknown outcome if `mayHaveWritten` is true. An unknown outcome stays unknown.
    package func afterWrite(if mayHaveWritten: Bool = true) -> ZooKeeperError {
        var error = self
        if mayHaveWritten { error.mayHaveWritten = true }
        return error
    }

    /// Whether the call failed because no server was reachable or able to serve it, so that it may succeed later.
    ///
    /// This is true for a lost connection or session, for a request without a reply in time, and for a write to a
    /// read-only server. For `deadlineExceeded` it tells an outage from ordinary waiting, such as for a busy lock, and
    /// ``underlying`` then describes the outage. A web service answers such an error with status 503.
    public var isUnavailable: Bool {
        switch code {
        case .unreachable, .connectionLoss, .operationTimeout, .requestTimeout, .sessionExpired, .sessionMoved,
            .notReadOnly:
            true
        default: (underlying as? ZooKeeperError)?.isUnavailable ?? false
        }
    }

    /// Whether the session is over, so that no later call on the same client can succeed.
    public var isSessionOver: Bool {
        code == .sessionExpired || code == .authenticationFailed || code == .closed || code == .unreachable
    }
}

extension Error {
    /// Whether this error reports a cancelled task. That covers a `ZooKeeperError` with the code `cancelled`, and the
    /// `CancellationError` thrown by waits that send no request.
    public var isCancellation: Bool { self is CancellationError || (self as? ZooKeeperError)?.code == .cancelled }
}

extension ZooKeeperError: CustomStringConvertible {
    /// The message, the path and the code, on one line.
    public var description: String {
        var text = message
        if let path { text += ": " + path }
        text += " (" + code.description + ")"
        if let underlying { text += ", caused by " + String(describing: underlying) }
        return text
    }
}

extension ZooKeeperError: Equatable {
    /// Compares the code and the path, ignoring the message and the underlying error.
    public static func == (left: ZooKeeperError, right: ZooKeeperError) -> Bool {
        left.code == right.code && left.path == right.path
    }
}

extension ZooKeeperError.Code {
    /// No error.
    public static let ok = Self(rawValue: 0)
    /// The server had an unexpected internal error.
    public static let systemError = Self(rawValue: -1)
    /// The operation was not attempted, because an earlier operation in the same multi failed.
    public static let runtimeInconsistency = Self(rawValue: -2)
    /// The server found its data inconsistent.
    public static let dataInconsistency = Self(rawValue: -3)
    /// The connection was lost before the reply arrived, so the outcome is unknown.
    public static let connectionLoss = Self(rawValue: -4)
    /// The server could not decode the request, or the client could not decode the reply.
    public static let marshallingError = Self(rawValue: -5)
    /// The server does not know the operation.
    public static let unimplemented = Self(rawValue: -6)
    /// The operation timed out, so its outcome is unknown.
    public static let operationTimeout = Self(rawValue: -7)
    /// An argument is invalid, such as a malformed path, unknown flags or a value beyond a limit.
    public static let badArguments = Self(rawValue: -8)
    /// The new configuration would have no quorum.
    public static let newConfigurationNoQuorum = Self(rawValue: -13)
    /// Another reconfiguration is under way.
    public static let reconfigurationInProgress = Self(rawValue: -14)
    /// The node does not exist.
    public static let noNode = Self(rawValue: -101)
    /// The client lacks permission for this operation.
    public static let noAuth = Self(rawValue: -102)
    /// The node's version differs from the expected version.
    public static let badVersion = Self(rawValue: -103)
    /// An ephemeral node cannot have children.
    public static let noChildrenForEphemerals = Self(rawValue: -108)
    /// The node exists already.
    public static let nodeExists = Self(rawValue: -110)
    /// The node cannot be deleted because it has children.
    public static let notEmpty = Self(rawValue: -111)
    /// The session has expired; a new client is needed.
    public static let sessionExpired = Self(rawValue: -112)
    /// The access control list is not valid.
    public static let invalidACL = Self(rawValue: -114)
    /// The server refused the credentials.
    public static let authenticationFailed = Self(rawValue: -115)
    /// The session has moved to another connection.
    public static let sessionMoved = Self(rawValue: -118)
    /// The server is read-only and cannot perform this operation.
    public static let notReadOnly = Self(rawValue: -119)
    /// A local session cannot create ephemeral nodes.
    public static let ephemeralOnLocalSession = Self(rawValue: -120)
    /// There is no such watch.
    public static let noWatcher = Self(rawValue: -121)
    /// No reply arrived within the client's request timeout, so the outcome is unknown.
    public static let requestTimeout = Self(rawValue: -122)
    /// Dynamic reconfiguration is off.
    public static let reconfigurationDisabled = Self(rawValue: -123)
    /// The server requires the client to authenticate first, through SASL or another enforced scheme.
    public static let saslRequired = Self(rawValue: -124)
    /// A hard quota would be exceeded.
    public static let quotaExceeded = Self(rawValue: -125)
    /// The call was refused and has had no effect. Either the server shed a request that had waited too long, or the
    /// client is at one of its limits, such as the option `maximumWaitersPerPath`.
    public static let throttled = Self(rawValue: -127)

    // The following codes describe local failures and are never sent. They are positive, which no protocol code is.

    /// The client has been closed.
    public static let closed = Self(rawValue: 1)
    /// The calling task was cancelled while it waited: the outcome is unknown if the request had been sent.
    public static let cancelled = Self(rawValue: 2)
    /// No server could be reached in time.
    public static let unreachable = Self(rawValue: 3)
    /// The peer sent something that the protocol does not allow.
    public static let protocolViolation = Self(rawValue: 4)
    /// A deadline passed before the recipe got what it waited for.
    public static let deadlineExceeded = Self(rawValue: 5)
    /// A lock, leadership term or lease was lost although its owner had not released it.
    public static let holdLost = Self(rawValue: 6)
    /// A file or disk operation failed.
    public static let storageFailure = Self(rawValue: 7)
    /// The configuration is not usable.
    public static let badConfiguration = Self(rawValue: 8)
    /// The task tried to acquire a resource that it or an enclosing task already holds, so it would wait forever.
    public static let selfDeadlock = Self(rawValue: 9)
    /// The parent's 32-bit counter of sequence numbers is about to overflow; a fresh path is needed.
    public static let sequenceExhausted = Self(rawValue: 10)
    /// A member left the barrier before all members had arrived, and the barrier is configured to break in that case.
    public static let barrierBroken = Self(rawValue: 11)
}

extension ZooKeeperError.Code: CustomStringConvertible {
    /// The conventional name of the code, such as `NoNode`, or its number if the code is unknown.
    public var description: String { Self.names[self]?.name ?? "error \(rawValue)" }

    /// A human-readable explanation of the code.
    package var explanation: String { Self.names[self]?.sentence ?? "the server answered with error \(rawValue)" }

    private static let names: [Self: (name: String, sentence: String)] = [
        .ok: ("Ok", "no error"),
        .systemError: ("SystemError", "the server failed"),
        .runtimeInconsistency: ("RuntimeInconsistency", "an earlier operation of the same transaction failed"),
        .dataInconsistency: ("DataInconsistency", "the server found its data inconsistent"),
        .connectionLoss: ("ConnectionLoss", "the connection was lost; the outcome is unknown"),
        .marshallingError: ("MarshallingError", "a message could not be encoded or decoded"),
        .unimplemented: (
            "Unimplemented",
            "the server does not support this operation; if it has a TTL, set extendedTypesEnabled, and otherwise "
                + "check that the server is Apache ZooKeeper 3.6 or later"
        ),
        .operationTimeout: ("OperationTimeout", "no answer in time; the outcome is unknown"),
        .badArguments: ("BadArguments", "the arguments are not valid"),
        .newConfigurationNoQuorum: ("NewConfigNoQuorum", "the new configuration would have no quorum"),
        .reconfigurationInProgress: ("ReconfigInProgress", "another reconfiguration is under way"),
        .noNode: ("NoNode", "the node does not exist"),
        .noAuth: ("NoAuth", "permission denied"),
        .badVersion: ("BadVersion", "the node has a different version"),
        .noChildrenForEphemerals: ("NoChildrenForEphemerals", "ephemeral nodes cannot have children"),
        .nodeExists: ("NodeExists", "the node already exists"),
        .notEmpty: ("NotEmpty", "the node has children"),
        .sessionExpired: ("SessionExpired", "the session has expired"),
        .invalidACL: ("InvalidACL", "the access control list is not valid"),
        .authenticationFailed: ("AuthFailed", "the server refused the credentials"),
        .sessionMoved: ("SessionMoved", "the session has moved to another connection"),
        .notReadOnly: ("NotReadOnly", "the server is read-only"),
        .ephemeralOnLocalSession: ("EphemeralOnLocalSession", "local sessions cannot own ephemeral nodes"),
        .noWatcher: ("NoWatcher", "there is no such watch"),
        .requestTimeout: ("RequestTimeout", "no answer in time; the outcome is unknown"),
        .reconfigurationDisabled: ("ReconfigDisabled", "dynamic reconfiguration is off"),
        .saslRequired: ("SessionClosedRequireSaslAuth", "the server requires authentication by SASL or a certificate"),
        .quotaExceeded: ("QuotaExceeded", "the quota would be exceeded"),
        .throttled: ("ThrottledOp", "the server shed the request"),
        .closed: ("Closed", "the client is closed"),
        .cancelled: ("Cancelled", "the calling task was cancelled; if the request was sent its outcome is unknown"),
        .unreachable: ("Unreachable", "no server could be reached in time"),
        .protocolViolation: ("ProtocolViolation", "the peer broke the protocol"),
        .deadlineExceeded: ("DeadlineExceeded", "the deadline passed"),
        .holdLost: ("HoldLost", "the hold was lost"),
        .storageFailure: ("StorageFailure", "storage failed"),
        .badConfiguration: ("BadConfiguration", "the configuration is not usable"),
        .selfDeadlock: ("SelfDeadlock", "the task waits for something that it holds itself"),
        .sequenceExhausted: ("SequenceExhausted", "the sequence numbers of the parent node are used up"),
        .barrierBroken: ("BarrierBroken", "a member left the barrier before all members had arrived"),
    ]
}
