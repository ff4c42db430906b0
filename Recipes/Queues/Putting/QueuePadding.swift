import ConclaveClient
import ConclaveCore

/// Pads the put of a large item, so that any item that can be put can also be claimed and moved later.
///
/// Claiming an item rewrites its data, and so does moving it to or from the dead letters. Those requests are larger
/// than the put: they carry more and longer paths, the consumer's identity and a second ACL. The client does not know
/// the servers' request size limit. So the put appends zeros to its ``QueueMark`` until it is as large as the largest
/// later request.
enum QueuePadding {
    /// Items below this size get no padding, because no server has a request size limit low enough to affect them.
    static var largeItemBytes: Int { RecipeLimits.largeItem.value }

    /// The maximum size of the consumer's identity in a claim. A longer identity is truncated.
    static var identityBytes: Int { RecipeLimits.consumerIdentity.value }

    /// Returns the number of zero bytes to append to the mark.
    ///
    /// - Parameters:
    ///   - creates: the operations that create the items.
    ///   - rootBytes: the length of the client's chroot, which prefixes every path.
    static func padding(for creates: [WriteOperation], rootBytes: Int) -> Int {
        var largest = 0
        var around = 0
        for case .create(let path, let data, _, let acl) in creates {
            guard let count = data?.count, count > largest else { continue }
            largest = count
            around = 5 * (path.utf8.count + rootBytes) + bytes(of: acl)
        }
        return largest < largeItemBytes ? 0 : around + identityBytes + fixedBytes
    }

    /// An allowance for the names of the queue's helper nodes, the operations' headers and length fields, and Curator's
    /// envelope.
    private static var fixedBytes: Int { 512 }

    private static func bytes(of acl: [ACL]) -> Int {
        acl.reduce(4) { $0 + 12 + $1.identity.scheme.utf8.count + $1.identity.id.utf8.count }
    }
}
