import ConclaveCore

/// The type of the values that nodes hold.
package protocol TreeValue: Equatable, Sendable {
    /// The value of the root.
    static var none: Self { get }
}

extension Int64: TreeValue {
    package static var none: Int64 { 0 }
}

extension [UInt8]: TreeValue {
    package static var none: [UInt8] { [] }
}

/// A client's request, in the terms of the model.
package enum TreeRequest<Value: TreeValue>: Equatable, Sendable {
    case create(String, value: Value, isEphemeral: Bool, isSequential: Bool)
    case delete(String, version: Int32)
    case set(String, value: Value, version: Int32)
    case check(String, version: Int32)
    case multi([TreeRequest])
    case get(String)
    case exists(String)
    case children(String)
    /// Several reads at once, each with an answer of its own.
    case bundle([TreeRequest])
    /// A request that goes through the leader and returns no data.
    case sync(String)

    package var isWrite: Bool {
        switch self {
        case .create, .delete, .set, .check, .multi: true
        case .get, .exists, .children, .bundle, .sync: false
        }
    }
}

/// The answer to a request. Times are left out, because they come from the leader's clock.
package enum TreeResponse<Value: TreeValue>: Equatable, Sendable {
    case done
    case created(String)
    case stat(TreeStat)
    case data(Value, TreeStat)
    /// The stat is `nil` in the answer to a bundle.
    case children([String], TreeStat?)
    case error(Int32)
    case multi([TreeResponse])
}

/// A stat without times.
package struct TreeStat: Equatable, Sendable {
    package var czxid: Zxid
    package var mzxid: Zxid
    package var pzxid: Zxid
    package var version: Int32
    package var cversion: Int32
    package var owner: SessionID
    package var children: Int32
}

/// The target of a watch: a node, or its list of children.
package struct TreeWatchKey: Hashable, Sendable {
    package var path: String
    package var isOnChildren: Bool

    package init(path: String, isOnChildren: Bool) {
        self.path = path
        self.isOnChildren = isOnChildren
    }
}
