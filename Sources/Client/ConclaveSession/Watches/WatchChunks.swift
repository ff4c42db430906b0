import ConclaveCore
import ConclaveWire

/// Packs watched paths into setWatches requests that each stay within a size limit.
struct WatchChunks {
    private let zxid: Zxid
    private let limitBytes: Int
    private var completed: [SetWatches] = []
    private var last: SetWatches
    private var bytes = SetWatches.emptyFrameBytes

    /// The request size that Apache ZooKeeper's client uses. It is far below the usual server limit.
    static let defaultLimitBytes = 131_072
    /// The client halves the size limit when a server closes the connection during setWatches, but never below this
    /// size.
    static let shortestBytes = 1_024

    init(since zxid: Zxid, limitBytes: Int) {
        self.zxid = zxid
        self.limitBytes = limitBytes
        last = SetWatches(relativeZxid: zxid)
    }

    /// Returns whether a request that contains only this path stays within the limit.
    static func fits(_ path: NodePath, limitBytes: Int) -> Bool {
        SetWatches.emptyFrameBytes + path.cost <= limitBytes
    }

    mutating func add(_ path: NodePath, _ kind: WatcherKind) {
        // Never emit an empty request, even if this path alone exceeds the limit.
        if !last.isEmpty, bytes + path.cost > limitBytes {
            completed.append(last)
            last = SetWatches(relativeZxid: zxid)
            bytes = SetWatches.emptyFrameBytes
        }
        bytes += path.cost
        last[kind].append(path)
    }

    /// The packed requests. The array is empty if no path was added.
    var requests: [SetWatches] { last.isEmpty ? completed : completed + [last] }
}

extension NodePath {
    /// The encoded size of this path, including its length prefix.
    fileprivate var cost: Int { utf8.count + 4 }
}

extension SetWatches {
    /// The size of a request without paths: the header, the zxid and the counts of five lists.
    static let emptyFrameBytes = 8 + 8 + 5 * 4

    /// An upper bound for the encoded size. It is exact for setWatches2, while the older setWatches has two fewer
    /// lists.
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
