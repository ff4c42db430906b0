import ConclaveClient
import ConclaveCore

@testable import Recipes

/// Builds node data and stats for tests that need no server.
enum SampleNodes {
    static func node(_ text: String, czxid: Int64 = 1, version: Int32 = 0, mtime: Int64 = 0) -> NodeData {
        NodeData(data: Array(text.utf8), stat: stat(owner: 7, czxid: czxid, version: version, mtime: mtime))
    }

    static func stat(owner: Int64, czxid: Int64 = 1, version: Int32 = 0, mtime: Int64 = 0) -> Stat {
        Stat(
            czxid: Zxid(rawValue: czxid), mzxid: Zxid(rawValue: czxid), ctime: 0, mtime: mtime, version: version,
            cversion: 0, aversion: 0, ephemeralOwner: SessionID(rawValue: owner), dataLength: 0, numChildren: 0,
            pzxid: .zero)
    }
}
