import ConclaveCore
import ConclaveWire

/// Cuts watches into requests that arm them again, none longer than a limit.
struct WatchChunks {
    private let zxid: Zxid
    private let limitBytes: Int
    private var cut: [SetWatches] = []
    private var last: SetWatches
    private var bytes = SetWatches.emptyFrameBytes

    /// What the reference's client uses, far below the limit of every server.
    static let defaultLimitBytes = 131_072
    /// Requests are never made shorter than this because connections were lost.
    static let shortestBytes = 1_024

    init(since zxid: Zxid, limitBytes: Int) {
        self.zxid = zxid
        self.limitBytes = limitBytes
        last = SetWatches(relativeZxid: zxid)
    }

    /// Whether a path fits into a request of its own.
    static func fits(_ path: NodePath, limitBytes: Int) -> Bool {
        SetWatches.emptyFrameBytes + path.cost <= limitBytes
    }

    mutating func add(_ path: NodePath, _ kind: WatcherKind) {
        // A request has at least one path.
        if !last.isEmpty, bytes + path.cost > limitBytes {
            cut.append(last)
            last = SetWatches(relativeZxid: zxid)
            bytes = SetWatches.emptyFrameBytes
        }
        bytes += path.cost
        last[kind].append(path)
    }

    /// The requests; none without a watch.
    var requests: [SetWatches] { last.isEmpty ? cut : cut + [last] }
}

extension NodePath {
    /// What it takes in a request: its length field too.
    fileprivate var cost: Int { utf8.count + 4 }
}

extension SetWatches {
    /// Header, zxid and the lengths of five lists.
    static let emptyFrameBytes = 8 + 8 + 5 * 4

    /// The length of the request's frame at most; setWatches has two lists less.
    var frameBytes: Int {
        WatcherKind.inOrder.reduce(Self.emptyFrameBytes) { $0 + self[$1].reduce(0) { $0 + $1.cost } }
    }

    subscript(_ kind: WatcherKind) -> [NodePath] {
        get {
            switch kind {
            case .data: data
            case .existence: exist
            case .children: child
            case .persistent: persistent
            case .recursive: persistentRecursive
            }
        }
        _modify {
            switch kind {
            case .data: yield &data
            case .existence: yield &exist
            case .children: yield &child
            case .persistent: yield &persistent
            case .recursive: yield &persistentRecursive
            }
        }
    }
}
