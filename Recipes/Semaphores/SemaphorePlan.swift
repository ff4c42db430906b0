import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Where a semaphore is, what it makes there, and the names of its nodes.
struct SemaphorePlan: Sendable {
    /// Where it is written how many leases may be out.
    enum Limit: Sendable {
        /// In every client's program: all must say the same.
        case fixed(Int)
        /// In a node of four bytes, which is made with this value if it is missing.
        case shared(String, initially: Int32)
    }

    let path: String
    let limit: Limit
    let identity: [UInt8]
    let acl: [ACL]

    var locks: String { SemaphoreChild.locks.path(below: path) }
    var leases: String { SemaphoreChild.leases.path(below: path) }

    /// The node in the queue, without its number.
    func queueNode(of attempt: AttemptID) -> String { locks + "/_c_\(attempt.text)-lock-" }

    /// So many leases of an attempt whose node in the queue has this number.
    func leaseNodes(_ count: Int, of attempt: AttemptID, number: Int32) -> [String] {
        let padded = ContenderName.digits(of: number)
        return (0..<count).map { place in
            leases + "/_c_\(attempt.text)-\(place == 0 ? "" : "\(place + 1)-")\(ContenderMarks.lease)\(padded)"
        }
    }
}

/// The four bytes of a limit: a big-endian number, as Curator's `SharedCount` writes it.
enum SharedLimit {
    static func encode(_ value: Int32) -> [UInt8] {
        (0..<4).map { UInt8(truncatingIfNeeded: value >> (24 - 8 * $0)) }
    }

    /// The number in the node at a path; throws `badConfiguration` for anything but four bytes.
    static func decode(_ bytes: [UInt8], at path: String) throws(ZooKeeperError) -> Int {
        guard bytes.count == 4 else {
            throw ZooKeeperError(.badConfiguration, path: path, message: "the limit must be four bytes, big-endian")
        }
        return Int(bytes.reduce(0) { $0 << 8 | Int32($1) })
    }
}
